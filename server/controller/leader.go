package controller

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

// This file contains the steps that the leader of a data group takes.

// copyAndReport copies the shared state into the group, and reports the group's status. The first report is made only after the state has
// been copied, so a group that has made a report has the shared state.
func (hc *hostedCopy) copyAndReport(ctx context.Context, g *clustermap.Group) error {
	err := hc.copyShared(ctx)
	if err != nil && g.Founder != 0 {
		return err
	}
	return errors.Join(err, hc.report(ctx, g))
}

func (hc *hostedCopy) copyShared(ctx context.Context) error {
	if hc.copy.Machine.SharedVersion() >= hc.Root.SharedVersion() {
		return nil
	}
	item, _ := hc.Root.SharedItem()
	return hc.Root.ProposeInParts("shared-"+rand.Text(), item, hc.MaxItem, func(part []byte) error { return hc.apply(ctx, hc.number, part) })
}

// If only a group's size has changed, the leader reports it once the change is at least one eighth of the reported size and at least
// minReportedBytes, and the last report is at least bytesInterval old. With maxmemory, it may report sooner; see affectsShares.
const (
	minReportedBytes = 256 << 10
	bytesInterval    = 3 * time.Second
)

// report sets the group's status in the map, if it has changed.
func (hc *hostedCopy) report(ctx context.Context, g *clustermap.Group) error {
	v := hc.View(hc.number)
	if v.Leader != hc.NodeID || v.Term < g.Status.Term {
		return nil
	}
	current := clustermap.Status{Term: v.Term, Leader: hc.NodeID, Bytes: hc.copy.Machine.Charged(), Sealed: hc.copy.Machine.Ownership().Sealed}
	for _, m := range v.Members {
		if m.Voter {
			current.Voters = append(current.Voters, m.ID)
		}
	}
	slices.Sort(current.Voters)
	limit := hc.Root.MaxMemory()
	if limit > 0 && hc.Root.EvictionPolicy().Volatile() && hc.Root.HasLevel(fsm.LevelDefaults) {
		current.Expiring = min(current.Bytes, hc.copy.Machine.ExpiringBytes())
	}
	age := time.Since(hc.reported)
	sizesMatter := affectsShares(current.Bytes-g.Status.Bytes, limit, age) || affectsShares(current.Expiring-g.Status.Expiring, limit, age)
	if !worthReporting(g.Status, current, age) && !sizesMatter {
		return nil
	}
	// A sealed group is dropped next, so sync its change feed now. After a power failure, no node would replay its log to rebuild the feed.
	if current.Sealed {
		if err := fsm.ChangeFeedOf(hc.copy.Machine).TrySync(); err != nil {
			return err
		}
	}
	hc.reported = time.Now()
	return hc.change(ctx, clustermap.Do(clustermap.Step{Report: &clustermap.Report{Group: hc.number, Status: current}}))
}

// worthReporting reports whether current should replace old, the status in the map. age is the time since this node's last report.
func worthReporting(old, current clustermap.Status, age time.Duration) bool {
	if old.Term != current.Term || old.Leader != current.Leader || old.Sealed != current.Sealed || !slices.Equal(old.Voters, current.Voters) {
		return true
	}
	return age >= bytesInterval && max(current.Bytes-old.Bytes, old.Bytes-current.Bytes) >= max(minReportedBytes, old.Bytes/8)
}

// affectsShares reports whether a change of a group's size is large enough to matter to the leaders of other groups, which use the reported
// sizes to divide maxmemory among the groups. age is the time since this node's last report.
func affectsShares(change, maxmemory int64, age time.Duration) bool {
	return IsSurge(change, maxmemory) || (maxmemory > 0 && age >= longestPause/2 && max(change, -change) >= max(64<<10, maxmemory/64))
}

// IsSurge reports whether a change of a group's size must be reported at once. Until then, the leaders without a copy of the group take the
// same memory to be free. The caller must wake the Controller.
func IsSurge(change, maxmemory int64) bool {
	return maxmemory > 0 && max(change, -change) >= max(1<<20, maxmemory/16)
}

// surplus returns a node that should be removed from a group now, or an empty string. A surplus voter stays until all the members that the
// map lists are voters, so that the group never has fewer copies than before. Nodes that are down are chosen first, and the leader last.
func surplus(g *clustermap.Group, v View) (id string) {
	allVoters := !slices.ContainsFunc(g.Members, func(id string) bool { return !v.member(id).Voter })
	for _, m := range v.Members {
		switch {
		case slices.Contains(g.Members, m.ID), m.Voter && !allVoters:
		case m.Down:
			return m.ID
		case id == "" || id == v.Leader:
			id = m.ID
		}
	}
	return id
}

// departed returns a Left step for each leaving node that is already gone from the group's Raft configuration.
func departed(g *clustermap.Group, v View) (steps []clustermap.Step) {
	for _, id := range g.Leaving {
		if v.member(id).ID == "" {
			steps = append(steps, clustermap.Step{Left: &clustermap.Left{Group: g.Number, Node: id}})
		}
	}
	return steps
}

// removeOthers removes a node that the map does not list as a member, or tells the map which nodes have left.
func (hc *hostedCopy) removeOthers(ctx context.Context, g *clustermap.Group) error {
	v := hc.View(hc.number)
	if surplus(g, v) == "" && departed(g, v) == nil {
		hc.leaveWait = leaveWait{}
		return nil
	}
	// Get the latest map first: an earlier leader may have admitted a node based on a newer map than this node has.
	if err := hc.catchUp(ctx, 0); err != nil {
		return err
	}
	m := hc.Map()
	g = m.Group(hc.number)
	if g == nil {
		return nil
	}
	if steps := departed(g, v); steps != nil {
		// The nodes delete their copies after these steps. So commit an empty entry first, which proves that the configuration without
		// those nodes is committed.
		err := withStepTimeout(ctx, func(ctx context.Context) error { _, err := hc.Cluster.Propose(ctx, hc.number, nil, nil); return err })
		current := hc.View(hc.number)
		joined := slices.ContainsFunc(steps, func(s clustermap.Step) bool { return current.member(s.Left.Node).ID != "" })
		if err != nil || joined || current.Term != v.Term || current.Leader != hc.NodeID {
			return err
		}
		return hc.change(ctx, clustermap.Change{IfEpoch: new(m.Epoch), Steps: steps})
	}
	id := surplus(g, v)
	switch {
	case id == hc.NodeID:
		return hc.handOver(ctx, g, v)
	case id == "" || !hc.leaveWait.mayRemove(g, v.member(id), time.Now()):
		return nil
	default:
		err := withStepTimeout(ctx, func(ctx context.Context) error { return hc.Cluster.RemoveMember(ctx, hc.number, id) })
		if err == nil {
			hc.wake.raise()
		}
		return err
	}
}

var errNoSuccessor = errors.New("this node is to leave the group, and no other member answers and is ready")

// handOver transfers the leadership to a member, if possible to the home node. The new leader removes this node.
func (hc *hostedCopy) handOver(ctx context.Context, g *clustermap.Group, v View) error {
	for _, id := range append([]string{g.Home}, g.Members...) {
		if hc.canLead(ctx, v.member(id)) {
			return hc.transferTo(ctx, id)
		}
	}
	return errNoSuccessor
}

func (hc *hostedCopy) transferTo(ctx context.Context, id string) error {
	return withStepTimeout(ctx, func(ctx context.Context) error { return hc.Cluster.TransferLeadership(ctx, hc.number, id) })
}
