package server

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/replicas"
)

// This file connects package replicas to the sessions, the machine and the cluster.

var (
	errNoContact = errors.New("this node has lost contact with its cluster, or cannot keep up with it")
	errSpreadNow = errors.New("the cluster is spread over several groups now")
)

// feeding is the server's part in feeding Redis servers that replicate this node.
type feeding struct {
	feed     *replicas.Hub
	pinging  atomic.Bool  // pingReplicas is proposing an item
	checking atomic.Bool  // checkContact waits for the cluster
	pinged   atomic.Int64 // Unix time of the last item of pingReplicas that was applied, or of the start
}

// replicaState is what a session has for SYNC and PSYNC.
type replicaState struct {
	handshake replicas.Request                 // what the client has said with REPLCONF
	replica   atomic.Pointer[replicas.Replica] // nil unless the client is one
}

// isReplica reports whether the client has sent SYNC or PSYNC with success. Any goroutine may call it.
func (r *replicaState) isReplica() bool { return r.replica.Load() != nil }

// unsent returns how many bytes of the replication stream wait for the client. Any goroutine may call it.
func (r *replicaState) unsent() int64 {
	if replica := r.replica.Load(); replica != nil {
		return replica.Pending()
	}
	return 0
}

// becomeReplica sends the replies so far, and leaves the writing side of the connection to package replicas. The session goes on
// executing the client's commands, but a reply or a message would damage the stream. So subscriptions and tracking end here, and a
// command with a reply ends the session (dropReplica).
func (s *session) becomeReplica(q replicas.Request) {
	s.srv.node.Hub.UnsubscribeAll(s.subscriber)
	s.untrack()
	s.flush()
	if s.closing {
		return
	}
	s.worker.Load().HandOff() // the outbox may be waiting for the client
	s.outbox.Close()
	s.active.Store(s.srv.now.Load())
	s.replica.Store(s.srv.feed.Attach(replicaConn{s.conn.TakeWrites(), s}, q))
}

// dropReplica ends the session of a replica whose command has a reply, as Redis does.
func (s *session) dropReplica() {
	s.closing = true
	s.srv.node.Log.Warn("a replica was disconnected: it has sent a command that has a reply", "addr", s.conn.remote,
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
func (c replicaConn) LastReceived() time.Time { return time.UnixMilli(c.session.active.Load()) }

// feedNode is the server as package replicas sees it. Its methods other than IDMapper need the cluster, so they are called only after
// Server.Attach.
type feedNode struct{ *Server }

// IDMapper implements replicas.Node. The id depends on that of the cluster: a cluster that was recovered or restored has the
// machine's id of the old one, but may lack writes that replicas of the old one have.
func (s feedNode) IDMapper() func(string) string {
	cluster := s.node.ClusterID()
	return func(id string) string {
		sum := sha256.Sum256([]byte(cluster + "/" + id))
		return hex.EncodeToString(sum[:20])
	}
}

// ReservedBytes implements replicas.Node.
func (s feedNode) ReservedBytes() int64 { return s.node.Cluster().Disk(core.RootGroup).Reserved }

// Export implements replicas.Node.
func (s feedNode) Export(ctx context.Context, content replicas.Content, before func(), use func(replicas.Snapshot) error) error {
	publicID := s.IDMapper()
	return s.node.Cluster().BetweenSnapshots(ctx, core.RootGroup, func(paced func(io.Writer) io.Writer) error {
		before()
		e, err := s.node.Machine.Export()
		if err != nil {
			return err
		}
		defer e.Release()
		if content == replicas.Everything && e.Partial {
			return errSpreadNow
		}
		o := fsm.ExportOptions{NoKeys: content != replicas.Everything, NoFunctions: content == replicas.Nothing}
		if e.Position.ID != "" && content == replicas.Everything {
			o.ReplicationID = publicID(e.Position.ID)
		}
		return use(replicas.Snapshot{Position: replicas.Position(e.Position), DB: e.Selected, Write: func(w io.Writer) error {
			return e.Write(paced(w), o)
		}})
	})
}

// startFeed makes the node keep the replication stream in its backlog, including that of the entries which it applies at its start.
func (s *Server) startFeed() {
	s.feed = replicas.NewHub(feedNode{s}, s.node.Config.Get("dir"), s.node.Log)
	s.feed.Fatal = s.node.Fatal
	s.configureFeed()
	s.pinged.Store(s.node.Stats.Started.Unix())
	s.node.Machine.OnReplication(func(from fsm.ReplicationPosition, data []byte) {
		s.feed.Append(s.node.Machine.Applying(), replicas.Position(from), data)
	})
}

// configureFeed puts the parameters of package replicas into force, at the start and after CONFIG SET.
func (s *Server) configureFeed() {
	limit := s.node.Settings.OutputLimits.Load()[config.ReplicaClient]
	var delay time.Duration
	if s.node.Config.Bool("repl-diskless-sync") {
		delay = time.Duration(s.node.Config.Int("repl-diskless-sync-delay")) * time.Second
	}
	s.feed.Configure(replicas.Settings{
		BacklogBytes: s.node.Config.Int("repl-backlog-size"),
		Timeout:      time.Duration(s.node.Config.Int("repl-timeout")) * time.Second,
		Limit:        replicas.Limit{Hard: limit.Hard, Soft: limit.Soft, SoftFor: time.Duration(limit.Seconds) * time.Second},
		Delay:        delay,
		MaxWaiting:   int(s.node.Config.Int("repl-diskless-sync-max-replicas")),
	})
}

// keepStreamAlive keeps the stream alive while this node has replicas. tick calls it once a second.
func (s *Server) keepStreamAlive(now time.Time) {
	if s.node.ClusterMap().IsSpread() { // the stream has ended; this is for replicas that were still waiting for their snapshot
		s.feed.Disconnect(errSpreadNow)
	}
	if s.feed.HasStreamReplicas() {
		s.node.StartTask(&s.checking, s.checkContact)
		s.pingReplicas(now.Unix())
	}
}

// pingReplicas proposes PING for the stream, at most once in each repl-ping-replica-period. now is the Unix time.
func (s *Server) pingReplicas(now int64) {
	if last := s.pinged.Load(); now >= last && now < last+s.node.Machine.ReplicaPingPeriod() { // the clock may have been set back
		return
	}
	s.node.StartTask(&s.pinging, func() {
		if s.groups.Root.TryItem(fsm.PingReplicas()) {
			s.pinged.Store(now)
		}
	})
}

// checkContact disconnects the replicas if this node has no contact with a leader for request-timeout. They would otherwise report
// a working link, and miss writes. They can continue at another node, or here when the contact is back.
func (s *Server) checkContact() {
	ctx, cancel := context.WithTimeout(s.node.Ctx, s.node.Settings.RequestTimeout())
	defer cancel()
	c := s.node.Cluster()
	for attempts := 0; c.WaitFresh(ctx, core.RootGroup, time.Second) != nil; attempts++ {
		if ctx.Err() != nil || c.AwaitRetry(ctx, core.RootGroup, attempts) != nil {
			if s.node.Ctx.Err() == nil {
				s.feed.Disconnect(errNoContact)
			}
			return
		}
	}
}
