package controller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/placement"
)

// host is the state of the Run goroutine.
type host struct {
	*Controller
	running                            sync.WaitGroup // the goroutines of the copies and of group 0's mover
	moverStarted                       bool           // the mover of group 0 is running
	dropping, home, planning, claiming problem
	rootProbation                      probation
}

// round takes the next steps as a host, and as the leader of group 0.
//
// The node must be ready. Until then, its map may be older than the map that made it open a copy. Such a map may lack the group, or not
// list the node as a member, and the node would delete data that it has acknowledged.
func (h *host) round(ctx context.Context) {
	if !h.moverStarted {
		h.moverStarted = true
		h.running.Go(panics.Guard(h.Fatal, func() { h.rootMover.Run(ctx) }))
	}
	m := h.Map()
	err := h.dropCopies(m)
	h.dropping.note(h.Log, "a copy of a group cannot be deleted", err)
	err = h.openCopies(ctx, m)
	h.home.note(h.Log, "the home group of this node cannot be added", err)
	err = h.plan(ctx)
	h.planning.note(h.Log, "the groups cannot be rearranged", err)
}

// dropCopies deletes the copies that the map does not assign to this node, and the copies that were removed from their Raft group and have
// to join it again.
func (h *host) dropCopies(m *clustermap.Map) (err error) {
	for _, number := range slices.Sorted(maps.Keys(h.copies.byGroup)) {
		hc, g := h.copies.byGroup[number], m.Group(number)
		switch {
		case hc.unknown.Load():
		case number > m.LastGroup:
			hc.unknown.Store(true)
			hc.log.Warn("this node has a copy of a group that the cluster map has never had, perhaps because group 0 was set back. " +
				"The copy is kept and not used. If its keys are not needed, stop the node and delete the group's directory")
		case g == nil || m.IsAbandoned(number) || !g.Hosts(h.NodeID),
			hc.stopped, // an earlier drop failed
			hc.removed.Load() && slices.Contains(g.Members, h.NodeID):
			err = errors.Join(err, h.drop(hc))
		}
	}
	return err
}

// drop stops a copy and deletes it. The copy of an abandoned group is set aside instead.
func (h *host) drop(hc *hostedCopy) error {
	hc.stopped = true
	hc.cancel()
	<-hc.done
	hc.withdraw()
	remove, abandoned := h.Cluster.DropGroup, h.Map().IsAbandoned(hc.number)
	if abandoned { // this may be the only copy of the data
		remove = h.Cluster.SetGroupAside
	}
	if err := remove(hc.number); err != nil {
		return err
	}
	h.copies.mu.Lock()
	delete(h.copies.byGroup, hc.number)
	h.copies.mu.Unlock()
	if !abandoned {
		hc.log.Info("this node has deleted its copy of a group")
	}
	return nil
}

// UnknownGroups returns the groups of which this node has a copy, although the cluster map had never listed them when the node started.
func (c *Controller) UnknownGroups() (numbers []int) {
	c.copies.mu.Lock()
	defer c.copies.mu.Unlock()
	for number, hc := range c.copies.byGroup {
		if hc.unknown.Load() {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// openCopies creates or joins the groups of which this node should be a member, and adds its home group to the map.
func (h *host) openCopies(ctx context.Context, m *clustermap.Map) error {
	var steps []clustermap.Step
	for i := range m.Groups {
		g := &m.Groups[i]
		switch {
		case !slices.Contains(g.Members, h.NodeID) || m.IsAbandoned(g.Number):
		case h.lost(g):
			steps = append(steps, clustermap.Step{DropUnsealed: &g.Number})
		case h.copies.byGroup[g.Number] != nil:
		case g.Founder == 0 || (g.Founder == h.Incarnation && g.Home == h.NodeID):
			h.start(ctx, g.Number, g.Founder != 0)
		}
	}
	if len(steps) > 0 {
		return h.change(ctx, clustermap.Change{IfEpoch: new(m.Epoch), Steps: steps})
	}
	self := placement.Node{ID: h.NodeID, Up: true, Voter: h.View(0).member(h.NodeID).Voter, ReadOnlyReplica: h.ReadOnlyReplica}
	if !placement.WantsHome(m, self) || len(h.UnknownGroups()) > 0 { // a new group could reuse an unknown group's number
		return nil
	}
	// The change has no IfEpoch, because all nodes add their groups at the same moment. A group that is added late has no slots, and the
	// planner drops it.
	return h.change(ctx, clustermap.Do(clustermap.Step{AddGroup: &clustermap.AddGroup{Home: h.NodeID, Founder: h.Incarnation}}))
}

// lost reports whether a group has no slots, and may never have a leader because of this node. There are three such cases:
//
//   - An earlier process of this node was supposed to create the group's log.
//   - This node has lost its copy, and the other voters do not form a majority.
//   - At least half of the voters were removed from the cluster. The planner cannot see that if one of them became a voter after the
//     group's last report.
//
// Such a group cannot be sealed, that is, record in its log that it will never take slots again. It is dropped without a seal
// (clustermap.Step.DropUnsealed), and its home node adds a new group.
func (h *host) lost(g *clustermap.Group) bool {
	if g.Founder != 0 {
		return g.Home == h.NodeID && g.Founder != h.Incarnation
	}
	if !g.Slots.IsEmpty() {
		return false
	}
	if hc := h.copies.byGroup[g.Number]; hc != nil {
		// A group that needs a seal must not be dropped by mistake, so only its last reported leader may judge it. Any other member's Raft
		// configuration may be older than the map.
		mayJudge := g.Status.Leader == h.NodeID || !g.NeedsSeal()
		return hc.mover.Load() != nil && mayJudge && h.votersGone(g.Number)
	}
	return len(g.Status.Voters) < 3 && slices.Contains(g.Status.Voters, h.NodeID)
}

// votersGone reports whether an open group has no leader, and at least half of its voters are not members of the cluster.
func (h *host) votersGone(number int) bool {
	v := h.View(number)
	root := h.View(0)
	voters := 0
	gone := 0
	for _, m := range v.Members {
		if m.Voter {
			voters++
			if root.member(m.ID).ID == "" {
				gone++
			}
		}
	}
	return v.Leader == "" && gone > 0 && 2*gone >= voters
}

// start starts the goroutine of a copy. If mayCreate is true, this node may create the group's log.
func (h *host) start(ctx context.Context, number int, mayCreate bool) {
	hc := &hostedCopy{Controller: h.Controller, number: number, create: mayCreate, log: h.Log.With("group", number), wake: newSignal(),
		done: make(chan struct{})}
	ctx, hc.cancel = context.WithCancel(ctx)
	h.copies.mu.Lock()
	h.copies.byGroup[number] = hc
	h.copies.mu.Unlock()
	h.running.Go(panics.Guard(h.Fatal, func() {
		defer close(hc.done)
		hc.run(ctx)
	}))
}
