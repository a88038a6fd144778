package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

// endpoint is what the sender, receiver, installer and elector share: this node's raft, the channel that leads to it, and the Transport's
// lifetime.
type endpoint struct {
	options   Options
	raft      func() *raft.Raft // returns nil until raft runs
	heartbeat time.Duration     // the heartbeat timeout
	began     time.Time         // other times are stored as ns since then

	consumer chan raft.RPC // messages for raft
	silenced atomic.Bool

	stop       chan struct{} // closed by Transport.Close
	goroutines sync.WaitGroup
}

// spawn runs f on a goroutine that Transport.Close waits for.
func (e *endpoint) spawn(f func()) { e.goroutines.Go(panics.Guard(e.options.Fatal, f)) }

// deliver passes a message to raft's main loop without checking it. It returns false if the Transport is closed.
func (e *endpoint) deliver(rpc raft.RPC) bool {
	select {
	case e.consumer <- rpc:
		return true
	case <-e.stop:
		return false
	}
}

// header returns the header for messages that this node sends.
func (e *endpoint) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(e.options.ID), Addr: []byte(e.options.Addr)}
}

// leadsIn reports whether this node is the leader of a term.
func (e *endpoint) leadsIn(term uint64) bool {
	r := e.raft()
	return r.State() == raft.Leader && r.CurrentTerm() == term
}

// currentTerm returns raft's term, or 0 before raft runs.
func (e *endpoint) currentTerm() uint64 {
	if r := e.raft(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}
