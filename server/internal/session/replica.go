package session

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/replicas"
)

// replicaState is a session's state for SYNC and PSYNC.
type replicaState struct {
	handshake replicas.Request                 // the options that the client sent with REPLCONF
	stream    atomic.Pointer[replicas.Replica] // nil unless the client is a replica
}

// isReplica reports whether the client has successfully sent SYNC or PSYNC. Any goroutine may call it.
func (r *replicaState) isReplica() bool { return r.stream.Load() != nil }

// unsent returns how many bytes of the replication stream are pending for the client. Any goroutine may call it.
func (r *replicaState) unsent() int64 {
	if replica := r.stream.Load(); replica != nil {
		return replica.Pending()
	}
	return 0
}

// Handshake returns the options that the caller sent with REPLCONF. The Handler may change them.
func (c Caller) Handshake() *replicas.Request { return &c.s.replica.handshake }

// Replica returns the caller as a replica, or nil before BecomeReplica.
func (c Caller) Replica() *replicas.Replica { return c.s.replica.stream.Load() }

// IsReplicaOrMonitor reports whether the caller already gets a stream of commands.
func (c Caller) IsReplicaOrMonitor() bool { return c.s.replica.isReplica() || c.s.subs.monitoring }

// BecomeReplica sends the pending replies, and hands the writing side of the connection over to package replicas. The session keeps
// executing the client's commands, but a reply or a message would corrupt the stream. So subscriptions and tracking end here, and a command
// with a reply ends the session (dropReplica).
func (c Caller) BecomeReplica(hub *replicas.Hub, q replicas.Request) {
	s := c.s
	s.node.Hub.UnsubscribeAll(s.subs.subscriber)
	s.caching.untrack()
	s.flush()
	if s.life.closing {
		return
	}
	s.turnLock.handOff() // the outbox may be waiting for the client
	s.outbox.Close()
	s.status.active.Store(s.host.now.Load())
	s.replica.stream.Store(hub.Attach(replicaConn{s.conn.RESP.TakeWrites(), s}, q))
}

// dropReplica ends the session of a replica whose command has a reply, as Redis does.
func (s *session) dropReplica() {
	s.life.closing = true
	s.node.Log.Warn("a replica was disconnected: it has sent a command that has a reply", "addr", s.conn.Remote,
		"reply", string(s.out.Buf[:min(len(s.out.Buf), commandinfo.QuotedBytes)]))
}

// replicaConn is a session as package replicas sees it.
type replicaConn struct {
	io.Writer
	session *session
}

// Disconnect implements replicas.Conn.
func (c replicaConn) Disconnect() { receiver{c.session}.Disconnect() }

// LastReceived implements replicas.Conn.
func (c replicaConn) LastReceived() time.Time { return time.UnixMilli(c.session.status.active.Load()) }
