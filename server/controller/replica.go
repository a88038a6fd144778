package controller

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/mover"
)

// A replica is this node's copy of a data group, and the goroutine that looks after it.
type replica struct {
	*Controller
	number int
	create bool
	log    *slog.Logger
	wake   signal
	cancel context.CancelFunc
	done   chan struct{} // closed when the goroutine has ended

	stopped bool        // the host has called cancel; only the host uses it
	unknown atomic.Bool // the map had never had the group when the node became ready
	served  atomic.Bool // sessions use the copy
	removed atomic.Bool // Raft has said that this node is no member; it stays set
	mover   atomic.Pointer[mover.Mover]

	// The goroutine owns the rest until done is closed.
	copy     Copy
	reported time.Time // of the last report
	claim    claim
	vacating bool // Copy.Vacate is in force
	patience patience
}

// run opens the copy, and does its rounds until ctx ends.
func (r *replica) run(ctx context.Context) {
	if !r.open(ctx) {
		return
	}
	var moving sync.WaitGroup
	defer moving.Wait()
	var p pace
	var catchingUp, leading, leaving problem
	for led := false; ctx.Err() == nil; {
		elected := r.Cluster.LeaderChanged(r.number)
		if r.Cluster.Removed(r.number) && !r.removed.Swap(true) {
			r.withdraw()
			r.Controller.wake.raise()
		}
		if g := r.group(); g != nil && r.vacate(g) && r.Ready() {
			leaving.note(r.log, "this node cannot report that it is ready to leave a group", r.reportVacated(ctx, g))
		}
		if g := r.group(); g != nil && !r.served.Load() && !r.removed.Load() {
			catchingUp.note(r.log, "this node cannot catch up with a group: check that a majority of its members runs", r.serve(ctx))
		}
		if g := r.group(); g != nil && r.Ready() {
			if r.mover.Load() == nil {
				r.mover.Store(r.newMover(r.number, r.copy.Machine))
				moving.Go(func() { r.mover.Load().Run(ctx) })
			}
			if leads := r.Cluster.Leads(r.number); leads != led {
				led = leads
				r.mover.Load().Wake()
			}
			leading.note(r.log, "a group cannot be brought in line with the cluster map", r.round(ctx, g, led))
		}
		p.wait(ctx, r.wake, elected, true)
	}
}

// group returns the group in the present map, or nil.
func (r *replica) group() *clustermap.Group {
	if r.unknown.Load() || r.Map().IsAbandoned(r.number) {
		return nil
	}
	return r.Map().Group(r.number)
}

// open returns true when Raft runs, or false when ctx ends.
func (r *replica) open(ctx context.Context) bool {
	var opening problem
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, warnAfter) {
		r.copy = r.NewCopy(r.number) // a failed attempt may have changed the machine
		err := r.Cluster.OpenGroup(ctx, GroupOptions{Number: r.number, Machine: r.copy.Machine, Create: r.create,
			InitialItems: r.initialItems, Members: r.contacts, Admit: r.admit})
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		r.withdraw()
		opening.note(r.log, "this node cannot open its copy of a group", err)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return false
		}
	}
}

// initialItems returns the shared state, if it fits into one item. Otherwise the leader copies it before its first report.
func (r *replica) initialItems() [][]byte {
	if item, _ := r.Root.SharedItem(); len(item) <= r.MaxItem {
		return [][]byte{item}
	}
	return nil
}

// contacts returns the other nodes that may have a copy, beginning with the last known leader.
func (r *replica) contacts() (ids []string) {
	if g := r.group(); g != nil {
		for _, id := range slices.Concat([]string{g.Status.Leader}, g.Members, g.Leaving) {
			if id != "" && id != r.NodeID && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

var errNotInMap = errors.New("the leader's cluster map does not have the node as a member of the group")

func (r *replica) admit(id string) error {
	if g := r.group(); g == nil || g.Founder != 0 || !slices.Contains(g.Members, id) {
		return errNotInMap
	}
	return nil
}

// serve lets sessions use the copy if it catches up.
func (r *replica) serve(ctx context.Context) error {
	if err := r.catchUp(ctx, r.number); err != nil {
		return err
	}
	r.copy.Serve()
	r.served.Store(true)
	return nil
}

func (r *replica) withdraw() {
	r.served.Store(false)
	r.copy.Withdraw()
}

func (r *replica) round(ctx context.Context, g *clustermap.Group, leads bool) error {
	if leads {
		r.claim.leads(time.Now())
		return errors.Join(r.publish(ctx, g), r.removeOthers(ctx, g))
	}
	if m := r.Map(); rank(m, g, r.NodeID) > otherRank && r.served.Load() {
		return r.claimLeadership(ctx, m, g)
	}
	return nil
}

// Ranks say which member is to lead a group. While the home is down, a node that was sent CLUSTER REPLICATE takes its place, as in Redis
// Cluster. Other members usually lead a group of their own already.
const (
	otherRank = iota
	replicaRank
	homeRank
)

func rank(m *clustermap.Map, g *clustermap.Group, id string) int {
	switch role := m.Role(id); {
	case id == g.Home:
		return homeRank
	case role.ReplicaOf == g.Number && !role.Draining && slices.Contains(g.Members, id):
		return replicaRank
	}
	return otherRank
}

// claimLeadership asks a leader of a lower rank to transfer the leadership to this node. This node asks, because only it knows that it is
// ready for clients.
func (r *replica) claimLeadership(ctx context.Context, m *clustermap.Map, g *clustermap.Group) error {
	v := r.View(r.number)
	outranks := v.Leader != "" && rank(m, g, r.NodeID) > rank(m, g, v.Leader)
	if !outranks || !v.member(r.NodeID).Voter || v.DiskFull || !r.claim.due(time.Now()) {
		return nil
	}
	if err := r.catchUp(ctx, r.number); err != nil { // writes wait while the leader brings this node up to date
		return err
	}
	r.claim.made(time.Now())
	return within(ctx, func(ctx context.Context) error { return r.Cluster.RequestTransfer(ctx, r.number, v.Term, r.NodeID) })
}

// The pauses between two requests of a node for the leadership.
const (
	shortestClaimPause = time.Second
	longestClaimPause  = time.Minute
)

// A claim spaces the requests of a node for the leadership. The pause doubles with each request, so a node that keeps losing the
// leadership disturbs its group less and less. It is reset when the node still leads longestClaimPause after its last request.
type claim struct {
	at    time.Time
	pause time.Duration
}

func (c *claim) due(now time.Time) bool { return now.Sub(c.at) >= c.pause }

func (c *claim) made(now time.Time) {
	c.at, c.pause = now, min(max(2*c.pause, shortestClaimPause), longestClaimPause)
}

func (c *claim) leads(now time.Time) {
	if now.Sub(c.at) >= longestClaimPause {
		c.pause = 0
	}
}
