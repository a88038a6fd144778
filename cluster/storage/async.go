package storage

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// asyncWrites lets a leader append commands to its log before they are on its disk, so that the disks of the followers write at the same
// time as the leader's and not after it (Ongaro, Consensus: Bridging Theory and Practice, 10.2.1).
//
// hashicorp/raft counts the leader's own disk towards the majority as soon as StoreLogs returns. If StoreLogs returns before the write is
// done, the library may regard an entry as committed while it is still one disk short of a majority. As long as this process lives that
// does no harm: the node votes and replicates as if the entry were on its disk. But nothing that outlives the process may rely on the
// entry. So:
//
//   - The machine applies only entries that are on this disk (Log.WaitDurable). So no other entry affects a reply, a read or a snapshot.
//   - No follower is told that an entry is committed until it is on this disk, so no follower applies it earlier either. The transport
//     enforces that.
//   - A node that has lost leadership sees only entries that are on its disk (Log.GetLog). This matters because a follower that is sent an
//     entry again acknowledges it without a write if it finds the entry in its log.
//   - Only commands are written asynchronously: the library acts on a membership change as soon as it regards the change as committed.
//   - At most one write is under way. Other operations on the log wait for it.
//
// An asynchronous write that fails stops the node, like any other failed write.
type asyncWrites struct {
	leads   func() bool                   // see Options.Leads
	durable atomic.Uint64                 // the last index that is on disk
	running atomic.Pointer[chan struct{}] // closed when the last asynchronous write has ended
}

// allowed reports whether entries may be written asynchronously.
func (a *asyncWrites) allowed(logs []*raft.Log) bool {
	return a.leads() && !slices.ContainsFunc(logs, func(l *raft.Log) bool { return l.Type != raft.LogCommand })
}

// start calls write on a goroutine of its own. write must not panic.
func (a *asyncWrites) start(write func()) {
	ended := make(chan struct{})
	a.running.Store(&ended)
	go func() {
		defer close(ended)
		write()
	}()
}

// wait waits for the asynchronous write, if there is one.
func (a *asyncWrites) wait() {
	if ended := a.running.Load(); ended != nil {
		<-*ended
	}
}
