package groups

import (
	"context"
	"sync/atomic"

	"github.com/redraftdb/redraft/server/internal/core"
)

// Acknowledged tracks the newest write that this node has forwarded to the leader and acknowledged to a client. Reads at the session level
// wait until this node has applied that write, whichever client made it.
type Acknowledged struct {
	index   atomic.Uint64 // index of the write's entry; 0 once this node has applied it
	takenAt atomic.Uint64 // the last clustermap.Group.TakenAt that Set.GroupOf passed to Add
}

// Add records a write. It must be called before the client gets the reply.
func (a *Acknowledged) Add(index uint64) {
	for {
		old := a.index.Load()
		if index <= old || a.index.CompareAndSwap(old, index) {
			return
		}
	}
}

// Applied reports whether this node is known to have applied all recorded writes.
func (a *Acknowledged) Applied() bool { return a.index.Load() == 0 }

// Wait waits until this node has applied all recorded writes. number is the group's number.
func (a *Acknowledged) Wait(ctx context.Context, c core.Cluster, number int) error {
	index := a.index.Load()
	if index == 0 {
		return nil
	}
	if err := c.WaitApplied(ctx, number, index); err != nil {
		return err
	}
	a.index.CompareAndSwap(index, 0) // fails if there is a newer write
	return nil
}

// NoteRelayed records that a client has written or seen the entry at index, with a command that this node relayed to a member of the group.
// If this node has or later gets a copy of the group, reads at the session level wait until the copy has the entry.
func (s *Set) NoteRelayed(number int, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.relayedUpTo[number] = max(s.relayedUpTo[number], index)
	if g := s.Hosted(number); g != nil {
		g.Acknowledged.Add(index)
	}
}
