package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/placement"
	"github.com/redraftdb/redraft/server/rediscluster"
)

// This file contains the CLUSTER subcommands that remove nodes and change their roles.

func (cl *Cluster) clusterReplicate(caller session.Caller, args [][]byte, out reply.Sink) {
	switch {
	case len(args) == 3:
		cl.replicateMaster(caller, args[2], out)
	case len(args) == 4 && command.IsWord(args[2], "NO") && command.IsWord(args[3], "ONE"):
		okOrError(out, cl.awaitGoal(caller, changeTimeout, cl.becomeEmptyMaster))
	default:
		out.Error(errs.Arity(caller.Command().Name))
	}
}

// becomeEmptyMaster is the goal of REPLICATE NO ONE. It only has to clear this node's replica role and wait: a node that is not a replica
// of any group adds a home group automatically.
func (cl *Cluster) becomeEmptyMaster(m *clustermap.Map) ([]clustermap.Step, error) {
	role := m.Role(cl.Node.ID)
	home := m.HomeGroup(cl.Node.ID)
	homeHasSlots := home != nil && !home.Slots.IsEmpty()
	switch {
	case cl.Leaders.IsMaster(true):
		return nil, nil
	case m.Mode != clustermap.Spread || role.Draining || cl.Node.Config.Bool("replica") || homeHasSlots:
		return nil, errors.New(errs.NoFixedReplica)
	case role.ReplicaOf != 0:
		return []clustermap.Step{{SetRole: &clustermap.Role{Node: cl.Node.ID}}}, nil
	}
	return nil, errPending
}

// replicateMaster makes this node a member of the named master's group, and the node gives up its own home group. It replies once the home
// group is gone and the node is a voter in the master's group. It does not wait for the vote if the group has more replicas than it has
// room for (see placement.GroupSize). Copying the data takes time, so after replicateWait it replies OK anyway, provided that the map has
// recorded the new role.
func (cl *Cluster) replicateMaster(caller session.Caller, name []byte, out reply.Sink) {
	recorded := false
	problem := cl.awaitGoal(caller, replicateWait, func(m *clustermap.Map) ([]clustermap.Step, error) {
		g, err := cl.groupOfMaster(m, name)
		if g == nil {
			return nil, err
		}
		recorded = m.Role(cl.Node.ID).ReplicaOf == g.Number
		if !recorded {
			return cl.replicateSteps(m, g)
		}
		replicas := 0
		for i := range m.Roles {
			if m.Roles[i].ReplicaOf == g.Number {
				replicas++
			}
		}
		awaitsVote := replicas < placement.GroupSize && !slices.Contains(g.Status.Voters, cl.Node.ID)
		if m.HomeGroup(cl.Node.ID) != nil || awaitsVote {
			return nil, errPending
		}
		return nil, nil
	})
	if recorded {
		problem = ""
	}
	okOrError(out, problem)
}

// replicateWait is how long REPLICATE waits.
const replicateWait = 15 * time.Second

// groupOfMaster returns the group that a replica of the named node should join. It returns nil and no error if there is nothing to do.
func (cl *Cluster) groupOfMaster(m *clustermap.Map, name []byte) (*clustermap.Group, error) {
	shard, n, ok := rediscluster.Find(cl.Leaders.Topology(), string(name))
	switch {
	case !ok && cl.tools.wasListed(name): // redis-cli may choose the node that it is deleting, which is already gone
		return nil, nil
	case !ok:
		return nil, errors.New(errUnknownNode(name))
	case n.ID == cl.Node.ID:
		return nil, errors.New(errs.ReplicateSelf)
	case n.ID != shard.Leader:
		return nil, errors.New(errs.ReplicateReplica)
	case !m.IsSpread() || cl.Node.Config.Bool("replica"): // the node already replicates all the data it can
		return nil, nil
	}
	if home := m.HomeGroup(n.ID); home != nil {
		return home, nil
	}
	if len(shard.Slots) > 0 && m.Owner(shard.Slots[0].First).Number != 0 {
		return m.Owner(shard.Slots[0].First), nil
	}
	return nil, errPending // the master is about to get a home group
}

// replicateSteps returns the steps that make this node, and any replicas that it has, replicas of group g.
func (cl *Cluster) replicateSteps(m *clustermap.Map, g *clustermap.Group) ([]clustermap.Step, error) {
	home := m.HomeGroup(cl.Node.ID)
	if cl.ownsSlots(m) {
		return nil, errors.New(errs.ReplicateNotEmpty)
	}
	steps := []clustermap.Step{{SetRole: &clustermap.Role{Node: cl.Node.ID, ReplicaOf: g.Number}}}
	for _, role := range m.Roles {
		if home != nil && role.ReplicaOf == home.Number {
			role.ReplicaOf = g.Number
			steps = append(steps, clustermap.Step{SetRole: &role})
		}
	}
	return steps, nil
}

// ownsSlots reports whether this node's home group has slots, or is about to get some.
func (cl *Cluster) ownsSlots(m *clustermap.Map) bool {
	set := m.Role(cl.Node.ID).Claim
	if home := m.HomeGroup(cl.Node.ID); home != nil {
		set = set.Union(home.Slots).Union(home.Incoming)
	}
	return !set.IsEmpty()
}

// takeOverShard returns the goal of FAILOVER in a sharded cluster: this node, a replica of a group, becomes that group's home node and
// leader. First the map makes this node the home node and the former home node a replica. Then this node asks for the leadership. Because
// of that second step, FAILOVER also lets a returning node take back the leadership of its home group.
func (cl *Cluster) takeOverShard() goal {
	began := false
	return func(m *clustermap.Map) ([]clustermap.Step, error) {
		t := cl.Leaders.Topology()
		home := m.HomeGroup(cl.Node.ID)
		number := m.Role(cl.Node.ID).ReplicaOf // not 0 for a replica that leads only because its master is down
		if shard := t.ShardOf(cl.Node.ID); !began && number == 0 && shard != nil && shard.Leader == cl.Node.ID {
			return nil, errors.New(errs.FailoverMaster)
		}
		began = true
		g := m.Group(number)
		switch {
		case number == 0 && home != nil && home.Status.Leader == cl.Node.ID:
			return nil, nil
		case home != nil:
			cl.Groups.Controller.Load().ClaimHome()
			return nil, errPending
		case number == 0 || g == nil || !slices.Contains(g.Members, cl.Node.ID) || !slices.Contains(g.Status.Voters, cl.Node.ID):
			return nil, errors.New(errs.FailoverNoVote)
		}
		steps := []clustermap.Step{
			{SetMembers: &clustermap.SetMembers{Group: number, Home: cl.Node.ID, Members: g.Members}},
			{SetRole: &clustermap.Role{Node: cl.Node.ID, Claim: m.Role(g.Home).Claim}},
		}
		if g.Home != "" {
			steps = append(steps, clustermap.Step{SetRole: &clustermap.Role{Node: g.Home, ReplicaOf: number,
				Draining: m.Role(g.Home).Draining}})
		}
		return steps, nil
	}
}

// clusterForget removes a node from the whole cluster. Tools send FORGET to each of the other nodes, so it also succeeds for a node that
// has disappeared since this node listed it.
func (cl *Cluster) clusterForget(caller session.Caller, args [][]byte, out reply.Sink) {
	okOrError(out, await(caller, moveTimeout, func(ctx context.Context) error {
		t := cl.Leaders.Topology()
		shard, n, ok := rediscluster.Find(t, string(args[2]))
		_, ownShard := shard.Node(cl.Node.ID)
		switch {
		case !ok && cl.tools.wasListed(args[2]):
			return nil
		case !ok:
			return errors.New(errUnknownNode(args[2]))
		case n.ID == cl.Node.ID:
			return errors.New(errs.ForgetSelf)
		case ownShard && n.ID == shard.Leader && len(shard.Slots) > 0:
			return errors.New(errs.ForgetMaster)
		}
		cl.tools.list(t)
		return cl.removeNode(ctx, n.ID)
	}))
}

// removeNode drains a node, and then has the leader of group 0 remove it. This order ensures that every group has replaced the node before
// the node leaves.
func (cl *Cluster) removeNode(ctx context.Context, id string) error {
	c := cl.Node.Cluster()
	isMember := func() bool {
		return slices.ContainsFunc(c.Members(core.RootGroup), func(m core.Member) bool { return m.ID == id })
	}
	err := cl.reach(ctx, func(m *clustermap.Map) ([]clustermap.Step, error) {
		switch {
		case isDrained(m, id) || !isMember():
			return nil, nil
		case !m.Role(id).Draining:
			return drainSteps(m, id), nil
		}
		return nil, errPending
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*cl.Node.Settings.RequestTimeout())
	defer cancel()
	for isMember() {
		problem := cl.Members.change(ctx, memberRequest{verb: forgetMember, node: id})
		if problem != "" && (err == nil || ctx.Err() == nil) { // a timeout must not hide an earlier, more useful error
			err = errors.New(strings.TrimPrefix(problem, "ERR "))
		}
		select {
		case <-time.After(goalPause):
		case <-ctx.Done():
			return errors.New("ERR the node was not removed: " + errs.OneLine(cmp.Or(err, ctx.Err()).Error()))
		}
	}
	return nil
}

// drainSteps returns the steps that mark a node as draining. If the node has a replica that is a voter, the replica takes over the node's
// home group, so that no slots have to move.
func drainSteps(m *clustermap.Map, id string) []clustermap.Step {
	steps := []clustermap.Step{{SetRole: &clustermap.Role{Node: id, Draining: true}}}
	g := m.HomeGroup(id)
	if g == nil || g.Slots.IsEmpty() {
		return steps
	}
	for _, other := range g.Members {
		role := m.Role(other)
		if role.ReplicaOf == g.Number && !role.Draining && m.HomeGroup(other) == nil && slices.Contains(g.Status.Voters, other) {
			return append(steps, clustermap.Step{SetRole: &clustermap.Role{Node: other}},
				clustermap.Step{SetMembers: &clustermap.SetMembers{Group: g.Number, Home: other, Members: g.Members}})
		}
	}
	return steps
}

// isDrained reports whether a node is in no data group, and will not be added to one.
func isDrained(m *clustermap.Map, id string) bool {
	if !m.IsSpread() {
		return true
	}
	hostsNode := func(g clustermap.Group) bool { return g.Hosts(id) }
	return m.Role(id).Draining && !slices.ContainsFunc(m.Groups[1:], hostsNode)
}

// clusterReset implements RESET. A node that is alone (see isAlone) forgets the slots that it was given with ADDSLOTS. Any other node
// leaves its cluster, unless it has already been removed. It then shuts down, because its data directory still belongs to that cluster.
func (cl *Cluster) clusterReset(caller session.Caller, args [][]byte, out reply.Sink) {
	switch {
	case len(args) > 3:
		out.Error(errs.SubcommandArgs("CLUSTER", args[1]))
	case len(args) == 3 && !command.IsWord(args[2], "HARD") && !command.IsWord(args[2], "SOFT"):
		out.Error(errs.Syntax)
	default:
		okOrError(out, await(caller, moveTimeout, cl.reset))
	}
}

func (cl *Cluster) reset(ctx context.Context) error {
	c := cl.Node.Cluster()
	switch {
	case c.Removed(core.RootGroup):
	case cl.isAlone() && cl.holdsKeys():
		return errors.New(errs.ResetKeys)
	case cl.isAlone():
		cl.tools.claim(slots.Set{})
		return nil
	case cl.ownsSlots(cl.Node.ClusterMap()) || !cl.slotsOf(cl.Node.ID).IsEmpty() || len(c.Members(core.RootGroup)) == 1:
		return errors.New(errs.ResetSlots)
	default:
		if err := cl.leave(ctx); err != nil {
			return err
		}
	}
	cl.Node.Log.Info("this node is no longer a member, and a client has sent CLUSTER RESET. " +
		"To use it again, start it with an empty directory")
	return cl.Shutdown(false, true)
}

// leave removes this node from its cluster. The node may have just been removed without knowing it yet. No leader answers a removed node,
// so leave also returns as soon as the node learns of its removal.
func (cl *Cluster) leave(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	cl.Node.Go(func() {
		err := core.ErrPanicked
		defer func() { result <- err }()
		err = cl.removeNode(ctx, cl.Node.ID)
	})
	for {
		select {
		case err := <-result:
			if cl.Node.Cluster().Removed(core.RootGroup) {
				return nil
			}
			return err
		case <-time.After(goalPause):
			if cl.Node.Cluster().Removed(core.RootGroup) {
				cancel()
			}
		}
	}
}

// clusterSetEpoch accepts an epoch in the cases where Redis does, and ignores it: the epochs of the masters differ anyway.
func (cl *Cluster) clusterSetEpoch(caller session.Caller, args [][]byte, out reply.Sink) {
	epoch, ok := fsm.ParseInt(args[2])
	problem := caller.Client().Untimed(caller.AwaitCluster)
	switch {
	case problem != "":
	case !ok:
		problem = errs.NotInteger
	case epoch < 0:
		problem = fmt.Sprintf("ERR Invalid config epoch specified: %d", epoch)
	case len(cl.Node.Cluster().Members(core.RootGroup)) > 1:
		problem = errs.EpochNotAlone
	}
	okOrError(out, problem)
}

// clusterBumpEpoch raises the epochs of all masters, through a map change that has no other effect.
func (cl *Cluster) clusterBumpEpoch(caller session.Caller, _ [][]byte, out reply.Sink) {
	var initialMap *clustermap.Map
	word := "BUMPED "
	problem := cl.awaitGoal(caller, changeTimeout, func(m *clustermap.Map) ([]clustermap.Step, error) {
		initialMap = cmp.Or(initialMap, m)
		switch {
		case cl.isAlone():
			word = "STILL "
		case !m.IsSpread():
			return nil, errors.New(errs.ChangeEpoch)
		case m.Epoch == initialMap.Epoch:
			return spreadSteps(), nil
		}
		return nil, nil
	})
	t := cl.Leaders.Topology()
	if shard := t.ShardOf(t.Self); problem == "" && shard != nil {
		out.Status(word + strconv.FormatUint(shard.Term, 10))
		return
	}
	out.Error(cmp.Or(problem, errs.Removed))
}
