package controller

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/mover"
)

// A hostedCopy is this node's copy of a data group, and the goroutine that looks after it.
type hostedCopy struct {
	*Controller
	number int
	create bool
	log    *slog.Logger
	wake   signal
	cancel context.CancelFunc
	done   chan struct{} // closed when the goroutine has ended

	stopped bool        // the host has called cancel; only the host uses it
	unknown atomic.Bool // the map had never listed the group when the node became ready
	served  atomic.Bool // sessions use the copy
	removed atomic.Bool // Raft has reported that this node is not a member; it stays set
	mover   atomic.Pointer[mover.Mover]
	keptIn  atomic.Uint64 // the last term in which this node, as the leader, decided not to pass the group on

	// The copy's goroutine owns the remaining fields until done is closed.
	copy      Copy
	reported  time.Time // time of the last report
	claims    claimBackoff
	probation probation
	election  election
	vacating  bool // Copy.Vacate is in effect
	leaveWait leaveWait

	ledUnready time.Time // when this node started leading without being ready; zero otherwise
}

// run opens the copy, and runs its rounds until ctx ends.
func (hc *hostedCopy) run(ctx context.Context) {
	if !hc.open(ctx) {
		return
	}
	var moving sync.WaitGroup
	defer moving.Wait()
	defer panics.Catch(hc.Fatal, nil) // must run before the deferred Wait, which blocks until ctx ends
	var p pace
	var catchingUp, leading, leaving, passing problem
	isLeader := false
	for ctx.Err() == nil {
		elected := hc.Cluster.LeaderChanged(hc.number)
		if hc.Cluster.Removed(hc.number) && !hc.removed.Swap(true) {
			hc.withdraw()
			hc.Controller.wake.raise()
		}
		if g := hc.group(); g != nil {
			vacated := hc.vacate(g)
			if vacated && hc.Ready() {
				err := hc.reportVacated(ctx, g)
				leaving.note(hc.log, "this node cannot report that it is ready to leave a group", err)
			}
		}
		if g := hc.group(); g != nil && !hc.served.Load() && !hc.removed.Load() {
			err := hc.serve(ctx)
			catchingUp.note(hc.log, "this node cannot catch up with a group: check that a majority of its members runs", err)
		}
		if g := hc.group(); g != nil && hc.Ready() {
			if hc.mover.Load() == nil {
				hc.mover.Store(hc.newMover(hc.number, hc.copy.Machine))
				moving.Go(panics.Guard(hc.Fatal, func() { hc.mover.Load().Run(ctx) }))
			}
			if leads := hc.Cluster.Leads(hc.number); leads != isLeader {
				isLeader = leads
				hc.mover.Load().Wake()
			}
			err := hc.round(ctx, g, isLeader)
			leading.note(hc.log, "a group cannot be brought in line with the cluster map", err)
		}
		err := hc.passIfUnready(ctx)
		passing.note(hc.log, "this node is not ready, and cannot pass a group on", err)
		p.wait(ctx, hc.wake, elected, true)
	}
}

// group returns the group in the current map, or nil.
func (hc *hostedCopy) group() *clustermap.Group {
	if hc.unknown.Load() || hc.Map().IsAbandoned(hc.number) {
		return nil
	}
	return hc.Map().Group(hc.number)
}

// open opens the copy, and retries after each failure. It returns true once Raft is running, or false when ctx ends.
func (hc *hostedCopy) open(ctx context.Context) bool {
	var opening problem
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, warnAfter) {
		hc.copy = hc.NewCopy(hc.number) // a failed attempt may have changed the machine
		err := hc.Cluster.OpenGroup(ctx, GroupOptions{Number: hc.number, Machine: hc.copy.Machine, Create: hc.create,
			InitialItems: hc.initialItems, Members: hc.contacts, Admit: hc.admit})
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		hc.withdraw()
		opening.note(hc.log, "this node cannot open its copy of a group", err)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return false
		}
	}
}

// initialItems returns the shared state, if it fits into one item. Otherwise it returns nil, and the leader copies the state before its
// first report.
func (hc *hostedCopy) initialItems() [][]byte {
	if item, _ := hc.Root.SharedItem(); len(item) <= hc.MaxItem {
		return [][]byte{item}
	}
	return nil
}

// contacts returns the other nodes that may have a copy, beginning with the last known leader.
func (hc *hostedCopy) contacts() (ids []string) {
	if g := hc.group(); g != nil {
		for _, id := range slices.Concat([]string{g.Status.Leader}, g.Members, g.Leaving) {
			if id != "" && id != hc.NodeID && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

var errNotInMap = errors.New("the leader's cluster map does not have the node as a member of the group")

func (hc *hostedCopy) admit(id string) error {
	if g := hc.group(); g == nil || g.Founder != 0 || !slices.Contains(g.Members, id) {
		return errNotInMap
	}
	return nil
}

// serve waits for the copy to catch up, and then lets sessions use it.
func (hc *hostedCopy) serve(ctx context.Context) error {
	if err := hc.catchUp(ctx, hc.number); err != nil {
		return err
	}
	hc.copy.Serve()
	hc.served.Store(true)
	return nil
}

func (hc *hostedCopy) withdraw() {
	hc.served.Store(false)
	hc.copy.Withdraw()
}

// round takes the next steps as the group's leader, or asks for the leadership.
func (hc *hostedCopy) round(ctx context.Context, g *clustermap.Group, leads bool) error {
	if leads {
		hc.claims.leads(time.Now())
		hc.noteElection(g)
		if hc.awaitsSuccessor(g) {
			return nil
		}
		return errors.Join(hc.copyAndReport(ctx, g), hc.removeOthers(ctx, g), hc.passToMaster(ctx, g))
	}
	m := hc.Map()
	switch {
	case !hc.served.Load():
		return nil
	case hc.isPreferred(m, g, hc.NodeID) && g.Home != hc.NodeID:
		return hc.claimAsPreferred(ctx, m, g)
	case rank(m, g, hc.NodeID) > otherRank:
		return hc.requestLeadership(ctx, m, g)
	}
	return nil
}
