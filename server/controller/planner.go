package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/placement"
)

// planning is what the leader of group 0 remembers between its decisions.
type planning struct {
	sawMove   time.Time // when the map last had a planned move
	retries   retryPause
	waits     waitLog
	successor successorWait
}

// plan carries out one decision of package placement, if this node leads group 0.
func (c *Controller) plan(ctx context.Context) error {
	if !c.Cluster.Leads(0) {
		c.planning.waits = waitLog{}
		return nil
	}
	m, v := c.Map(), c.View(0)
	if !m.IsSpread() && c.Root.AutoBalance() {
		if err := c.CheckSpread(); err != nil {
			return err
		}
	}
	if v.Leader != c.NodeID {
		return nil
	}
	if i := slices.IndexFunc(v.Members, func(n Member) bool { return !n.Up && !n.Down }); i >= 0 {
		return fmt.Errorf("%s answers heartbeats, but does not report its status", c.Name(v.Members[i].ID))
	}
	p, now := &c.planning, time.Now()
	if !m.Moving().IsEmpty() {
		p.sawMove = now
	}
	p.waits.note(c.Log, c.waits(m, v), now)
	sizesKnown := now.Sub(p.sawMove) > bytesInterval+2*longestPause // the groups have had time to report after the last move
	members := nodes(m, v)
	afterFailure := p.retries.mustWait(&m.Failure, now)
	forSuccessor := p.successor.mustWait(m, members, now)
	o := placement.Options{AutoBalance: c.Root.AutoBalance() && sizesKnown, PauseMoves: afterFailure || forSuccessor}
	d := o.Plan(m, members)
	var err error
	if len(d.Change.Steps) > 0 {
		err = c.change(ctx, d.Change)
	}
	for _, number := range d.Seal { // the group's leader reports the result
		err = errors.Join(err, c.apply(ctx, number, fsm.Seal()))
	}
	for _, id := range d.Promote {
		if !v.member(id).Lags {
			err = errors.Join(err, withStepTimeout(ctx, func(ctx context.Context) error { return c.Cluster.Promote(ctx, 0, id) }))
		}
	}
	for _, id := range d.Demote {
		err = errors.Join(err, withStepTimeout(ctx, func(ctx context.Context) error { return c.Cluster.Demote(ctx, 0, id) }))
	}
	return err
}

// nodes returns the members of group 0 for package placement.
//
// A node counts as a read-only replica if it has no vote, no role and no copy of a data group. That is a safe guess, because any other node
// either has a role or soon adds a home group.
func nodes(m *clustermap.Map, v View) []placement.Node {
	list := make([]placement.Node, len(v.Members))
	for i, n := range v.Members {
		list[i] = placement.Node{ID: n.ID, Host: n.Host, Zone: n.Zone, Preferred: n.Preferred, Up: n.Up, Voter: n.Voter,
			Leader: n.ID == v.Leader, ReadOnlyReplica: !n.Voter && !IsPlaced(m, n.ID)}
	}
	return list
}

// canTake reports whether slots may move into a group. placement.CanTake knows only the nodes in the map, so it mistakes a cluster that has
// just been sharded for a small one. A group with few members therefore also waits for the nodes that are about to add their home groups.
func (c *Controller) canTake(m *clustermap.Map, number int) bool {
	if !placement.CanTake(m, number) {
		return false
	}
	return number == 0 || len(m.Group(number).Members) >= placement.GroupSize ||
		!slices.ContainsFunc(nodes(m, c.View(0)), func(n placement.Node) bool { return n.Up && placement.WantsHome(m, n) })
}

// IsPlaced reports whether a node has a role other than the default, or a copy of a data group.
func IsPlaced(m *clustermap.Map, id string) bool {
	return m.Role(id) != clustermap.Role{Node: id} || len(hostedBy(m, id)) > 0
}

// hostedBy returns the numbers of the data groups of which a node keeps a copy.
func hostedBy(m *clustermap.Map, id string) (numbers []int) {
	for i := range m.Groups {
		if g := &m.Groups[i]; g.Number != 0 && g.Hosts(id) {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

var (
	errLevel     = fmt.Errorf("the cluster needs feature level %d to be spread: upgrade all nodes first", fsm.LevelGroups)
	errFollowing = errors.New("the cluster cannot be spread while it follows a Redis server: finish with REPLICAOF NO ONE first")
)

// CheckSpread returns an error if the cluster cannot be sharded now.
func (c *Controller) CheckSpread() error {
	unknown := c.UnknownGroups()
	switch {
	case !c.Root.HasLevel(fsm.LevelGroups):
		return errLevel
	case c.Root.Source().Following():
		return errFollowing
	case len(unknown) > 0:
		return fmt.Errorf("this node has copies of groups %v, which the cluster map has never had: see its log", unknown)
	}
	return c.Root.CheckLinks()
}

// CheckRemove returns an error if a node must not be removed from the cluster now. It must be called on the leader of group 0.
//
// A running node has to leave its data groups first. A node that is down may be removed if each of its groups that owns slots has a
// majority without it. Otherwise the group needs that node to come back, and a removed node cannot come back.
func (c *Controller) CheckRemove(id string) error {
	m, v := c.Map(), c.View(0)
	hosted := hostedBy(m, id)
	n := v.member(id)
	if len(hosted) == 0 || n.ID == "" {
		return nil
	}
	if !n.Down {
		return fmt.Errorf("the node has copies of groups %v: send RAFT DRAIN %s first, and wait until RAFT GROUPS lists it only in group 0",
			hosted, c.Name(id))
	}
	for _, number := range hosted {
		g, up := m.Group(number), 0
		for _, voter := range g.Status.Voters {
			if v.member(voter).Up {
				up++
			}
		}
		if !g.Slots.IsEmpty() && up <= len(g.Status.Voters)/2 {
			return fmt.Errorf("group %d has no majority without the node: only %d of its %d voters answer. "+
				"If the others are lost for good, see docs/recovery.md", number, up, len(g.Status.Voters))
		}
	}
	return nil
}
