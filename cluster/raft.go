package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// library is the Raft of a group.
type library struct {
	raft    *raft.Raft                // nil until Raft runs
	started atomic.Pointer[raft.Raft] // the same, for goroutines that may run before raft is set
	ready   chan struct{}             // closed when both are set
	down    chan struct{}             // closed when Raft has shut down
}

// setRaft is called when Raft has started.
func (l *library) setRaft(r *raft.Raft) {
	l.raft = r
	l.started.Store(r)
	close(l.ready)
}

// awaitRaft waits until raft is set: Raft begins to apply entries a moment before NewRaft returns. It returns false if the group
// stops.
func (l *library) awaitRaft(ctx context.Context) bool {
	select {
	case <-l.ready:
		return true
	case <-ctx.Done():
		return false
	}
}

// runs reports whether Raft has started.
func (l *library) runs() bool { return l.started.Load() != nil }

// leader returns the cluster address and the id of the leader. They are empty if no leader is known.
func (l *library) leader() (addr, id string) {
	r := l.started.Load()
	if r == nil {
		return "", ""
	}
	a, i := r.LeaderWithID()
	return string(a), string(i)
}

// currentTerm returns Raft's term, or 0 before Raft runs.
func (l *library) currentTerm() uint64 {
	if r := l.started.Load(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// commitIndex returns Raft's commit index, or 0 before Raft runs.
func (l *library) commitIndex() uint64 {
	if r := l.started.Load(); r != nil {
		return r.CommitIndex()
	}
	return 0
}

// leadsOthers reports whether this node leads a group of several members.
func (l *library) leadsOthers() bool {
	r := l.started.Load()
	return r != nil && r.State() == raft.Leader && len(r.GetConfiguration().Configuration().Servers) > 1
}

// sinceLeaderContact returns Status.Contact.
func (l *library) sinceLeaderContact() time.Duration {
	if l.raft.State() == raft.Leader {
		return 0
	}
	last := l.raft.LastContact()
	if last.IsZero() {
		return -1
	}
	return time.Since(last)
}
