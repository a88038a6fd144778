package groups

import (
	"context"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/coordinator"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/maxmemory"
)

// A Copy is this node's copy of a Raft group, with the server's state about it. Its methods may be called from any goroutine.
type Copy struct {
	node    *core.Node
	set     *Set
	Number  int
	Machine *fsm.Machine
	Ctx     context.Context // ends when the node drops its copy, or the server closes
	cancel  context.CancelFunc

	Capacity      Capacity
	Indexes       IndexBuilder
	Temporary     IndexExpirer
	Eviction      *maxmemory.Evictor
	Acknowledged  Acknowledged
	replicas      replicaCount
	tallied       core.MachineCounters // the values of the machine's counters that are already in the tally
	groupMessages                      // messages.go
	Use           copyUse              // leaving.go
	leader        leaderCache
	renewal       renewal
	scriptCalls   core.CallPosition // the last command that a script of an entry has shown to monitors; guarded by the machine's lock
	Reads         Confirmer
	progress      lastProgress
	Uploads       Uploads
	Courier       *coordinator.Courier
	KeptInTerm    atomic.Uint64 // the last term whose leader said that it would not pass the leadership on to a master

	submitting atomic.Int32 // see beginSubmitting
	announced  atomic.Int64 // the size at which announceSurge last woke the controller
	waiters    waiterState  // waiters.go
	Dropping   atomic.Bool  // dropWaiting, markSilentNodes, vacate or the closing server is proposing items
}

// Leads reports whether this node leads the group, as far as it knows.
func (g *Copy) Leads() bool {
	c := g.node.Cluster()
	return c != nil && c.Leads(g.Number)
}

// Owns reports whether this node's copy owns a slot.
func (g *Copy) Owns(slot int) bool { return g.Machine.Ownership().Owned.Has(slot) }

// clockLag returns how many ms the machine's clock is behind the present time in the log. The machine calls it under its lock, so readers
// pass 0 as the elapsed time (see fsm.Machine.SetClockLag).
func (g *Copy) clockLag() int64 {
	if c := g.node.Cluster(); c != nil {
		return c.ClockLag(g.Number)
	}
	return 0
}

// leaderCache caches results of Cluster.LeaderChanged.
type leaderCache struct {
	change     atomic.Pointer[<-chan struct{}] // the latest result
	knownUntil atomic.Pointer[<-chan struct{}] // the latest result for which a leader is known until the channel is closed
}

// ForgetLeader empties the leaderCache. Tests call it when they replace the cluster.
func (g *Copy) ForgetLeader() {
	g.leader.change.Store(nil)
	g.leader.knownUntil.Store(nil)
}

// NextLeaderChange is like core.Cluster.LeaderChanged, but cheap enough for every request: it takes no lock while the leader stays the
// same.
func (g *Copy) NextLeaderChange() <-chan struct{} {
	if known := g.leader.change.Load(); known != nil && !core.IsClosed(*known) {
		return *known
	}
	next := g.node.Cluster().LeaderChanged(g.Number)
	g.leader.change.Store(&next)
	return next
}

// IsGone reports whether this node has dropped the copy, or is doing so.
func (g *Copy) IsGone() bool { return g.Use.Closed.Load() }

// KnowsLeader reports whether this node knows a leader of the group. It takes no lock while the leader stays the same.
func (g *Copy) KnowsLeader() bool {
	if g.node.Cluster() == nil {
		return false
	}
	if known := g.leader.knownUntil.Load(); known != nil && !core.IsClosed(*known) {
		return true
	}
	until := g.NextLeaderChange()
	if g.node.Cluster().Status(g.Number).LeaderID == "" {
		return false
	}
	g.leader.knownUntil.Store(new(until))
	return true
}

// TakesWrites reports whether this node leads the group, or forwards writes to the leader.
func (g *Copy) TakesWrites() bool { return g.node.ReplicaWrites() == core.WritesForward || g.Leads() }

// RefusesWrite returns the error with which this node refuses a write because it does not lead, or an empty string.
func (g *Copy) RefusesWrite(e *commands.Info, args [][]byte) string {
	if g.node.Cluster() == nil || g.Leads() {
		return ""
	}
	switch g.node.ReplicaWrites() {
	case core.WritesReadOnly:
		return errs.ReadOnly
	case core.WritesMoved:
		return g.node.Moved(e.Spec, args)
	}
	return ""
}
