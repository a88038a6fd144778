package session

import (
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/rediscluster"
	"github.com/redraftdb/redraft/server/topology"
)

// This file routes commands as Redis Cluster does, if cluster-enabled is set: key → slot → group → leader. Sessions at plain-port
// are not in cluster mode; see router.Options.Clustered.
//
// slotGate only decides whether this node accepts a command. An accepted command runs as it does without cluster mode. If the leadership
// changes meanwhile, a write is forwarded, a read asks the new leader, and a blocked client keeps waiting. So an outdated cluster map adds
// latency, but never causes a wrong answer.

// slotGate refuses commands whose keys are in several slots, or belong to another node, and commands that cluster mode does not allow.
// A transaction is checked command by command, and as a whole at EXEC.
func slotGate(s *session, e *commands.Info, args [][]byte) string {
	if !s.client.Options.Clustered {
		return ""
	}
	slot := e.Spec.SlotOf(args)
	if e.Spec.Is(command.RunQueue) {
		for _, q := range s.multi.queue {
			slot = command.CommonSlot(slot, q.Spec.SlotOf(q.args))
		}
	}
	if slot == command.SeveralSlots {
		return errs.CrossSlot
	}
	if slot != command.NoSlot {
		if problem := s.redirector.redirection(slot, e, args); problem != "" {
			return problem
		}
	}
	if s.host.rules[e.Index].clusterRefusal != nil && !s.multi.open { // in a transaction, the error is among the replies of EXEC
		return s.host.rules[e.Index].clusterRefusal(s.node.Machine, args)
	}
	return ""
}

// isRedirection reports whether an error is MOVED or CROSSSLOT. EXEC returns these unchanged, so that clients can act on them.
func isRedirection(problem string) bool {
	return problem == errs.CrossSlot || strings.HasPrefix(problem, "MOVED ")
}

// A redirector decides whether this node accepts the commands of a client in cluster mode, or sends the client to another node.
type redirector struct {
	node    *core.Node
	groups  *groups.Set
	leaders *leaders.View
	client  *router.Client
	waiter  *waiter
	multi   *transaction

	destinations destinations
}

// A destination says where the commands for a group should go.
type destination struct {
	group   int
	here    bool          // this node accepts the commands
	leader  topology.Node // valid if here is false
	refusal string        // the error for the client if there is no leader
}

// destinations are decided once for a whole batch, using one cluster map. Otherwise the first write of a pipeline could be redirected and
// the second one executed. The client would then retry the first write after the second had been applied.
type destinations struct {
	batchMap *clustermap.Map // the map for this batch; nil before the first decision
	checked  bool            // the node has tried to refresh its map since batchMap was set
	decided  []destination

	// The target node of the last redirection, how many batches were redirected there, and since when; see redirectsTooOften.
	node  string
	count int
	since time.Time
}

// forget discards the decisions, in preparation for a new batch.
func (d *destinations) forget() {
	d.batchMap = nil
	d.checked = false
	d.decided = d.decided[:0]
}

// In a sharded cluster, after maxRedirections batches have been redirected to the same node within redirectionPeriod, the connection's
// commands are executed instead of redirected, until the period ends. Some clients do not learn from MOVED, or keep provoking it while they
// reload their slot map.
const (
	maxRedirections   = 100
	redirectionPeriod = time.Second
)

// redirectsTooOften counts a batch that is about to be redirected to a node, and reports whether there have been too many.
func (d *destinations) redirectsTooOften(node string, now time.Time) bool {
	if node != d.node || now.Sub(d.since) > redirectionPeriod {
		d.node = node
		d.count = 0
		d.since = now
	}
	d.count++
	return d.count > maxRedirections
}

// redirection returns "" if this node accepts a command for a slot. Otherwise it returns MOVED, or another error if there is no leader.
func (r *redirector) redirection(slot int, e *commands.Info, args [][]byte) string {
	dests := &r.destinations
	switch {
	case r.node.Cluster() == nil:
		return r.node.Start.Explain(errs.Loading)
	case dests.batchMap == nil:
		dests.batchMap = r.node.ClusterMap()
	}
	number := dests.batchMap.Owner(slot).Number
	i := slices.IndexFunc(dests.decided, func(d destination) bool { return d.group == number })
	if i >= 0 && dests.decided[i].here {
		return ""
	}
	if g := r.groups.Serving(number); g != nil && !g.Leads() && r.followerServes(e, args) {
		return ""
	}
	if i < 0 {
		i = len(dests.decided)
		dests.decided = append(dests.decided, r.findDestination(number))
	}
	switch d := &dests.decided[i]; {
	case d.here:
		r.client.Options.Led = true // the client expects the reads of a master, regardless of read-consistency
		return ""
	case d.refusal != "":
		return d.refusal
	default:
		return rediscluster.Moved(slot, d.leader)
	}
}

// redirectionAfterMove is the variant of redirection for a blocking command that is about to be retried because its slot has moved. In
// cluster mode the client must wait on the new master.
func (r *redirector) redirectionAfterMove(e *commands.Info, args [][]byte) string {
	slot := e.Spec.SlotOf(args)
	if !r.client.Options.Clustered || !e.Spec.Is(command.Blocking) || slot < 0 {
		return ""
	}
	r.destinations.forget()
	return r.redirection(slot, e, args)
}

// findDestination decides where the commands for a group go. If this node has a copy of the group, it waits up to request-timeout for a
// leader that responds. If it has no copy, it does not wait, and refuses the commands if the group has had no leader for longer than
// request-timeout. If it does not know the leader's client address, it accepts the commands itself.
func (r *redirector) findDestination(number int) destination {
	d := destination{group: number}
	d.here = r.node.Cluster().Leads(number)
	if d.here {
		return d
	}
	if r.groups.Serving(number) != nil {
		d.refusal = r.waiter.awaitLeader(number, r.node.Settings.RequestTimeout())
		if d.refusal != "" {
			return d
		}
	} else if g := r.node.ClusterMap().Group(number); g != nil && r.leaders.IsLost(g) {
		d.refusal = errs.NoLeader
		return d
	}
	var known bool
	d.leader, known = r.leaders.LeaderOf(number)
	d.here = !known || d.leader.ID == r.node.ID
	if !d.here && r.node.ClusterMap().IsSpread() {
		d.here = r.destinations.redirectsTooOften(d.leader.ID, time.Now()) || r.slotsHaveLeft(number)
	}
	return d
}

// slotsHaveLeft refreshes this node's cluster map, and reports whether a group has given up slots that it owns according to the batch's
// map.
//
// Nodes learn of a move at different times. With an outdated map, the new master would send a client back to the old master, which has just
// redirected that client. The command could then fail, because clients follow only a few redirections, and do not pause between them.
func (r *redirector) slotsHaveLeft(number int) bool {
	dests, c := &r.destinations, r.node.Cluster()
	if !dests.checked && c.Status(core.RootGroup).LeaderID != "" {
		dests.checked = true
		r.client.Delays.Ever = true
		// If this fails, the node uses the map that it has.
		_ = c.WaitLinearizable(r.client.Deadline.Begin(core.StateTimeout), core.RootGroup, false)
		r.client.Deadline.End()
	}
	current := r.node.ClusterMap().Group(number)
	return current == nil || !dests.batchMap.Group(number).Slots.Minus(current.Slots).IsEmpty()
}

// followerServes reports whether a follower accepts a command that has a slot. It accepts commands on shard channels, and reads after
// READONLY.
func (r *redirector) followerServes(e *commands.Info, args [][]byte) bool {
	switch {
	case e.Spec.Is(command.PubSub):
		return true
	case !r.client.Options.ReadOnly:
		return false
	case e.Spec.Is(command.RunQueue):
		return !slices.ContainsFunc(r.multi.queue, func(q queued) bool { return r.node.DeclaresWrite(q.Spec, q.args) })
	}
	return !r.node.DeclaresWrite(e.Spec, args)
}
