package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/rediscluster"
	"github.com/redraftdb/redraft/server/topology"
)

// This file routes commands as Redis Cluster does, if cluster-enabled is set: key → slot → group → leader. Sessions at plain-port
// are not in cluster mode; see session.clustered.
//
// slotGate only decides whether this node accepts a command. An accepted command runs as it does without cluster mode. If the leadership
// changes meanwhile, a write is forwarded, a read asks the new leader, and a blocked client keeps waiting. So an outdated map costs time,
// but never causes a wrong answer.

// hasPlainPort reports whether plain-port is set.
func (s *Server) hasPlainPort() bool { return s.node.Config.Int("plain-port") != 0 }

// setUpClusterMode adds the gate and the commands of cluster mode, if cluster-enabled is set.
func (s *Server) setUpClusterMode() error {
	if !s.node.Config.Bool("cluster-enabled") {
		return nil
	}
	s.node.ClusterMode, s.gates = &core.ClusterMode{PlainPort: s.hasPlainPort()}, gates(slotGate)
	for _, e := range s.node.Commands.All {
		s.rules[e.Index].clusterRefusal = clusterRefusalOf(e.Spec)
	}
	if err := s.node.Commands.AddUnlisted(clusterOnlyCommands()); err != nil {
		return err
	}
	for _, spec := range s.node.Commands.Unlisted.All() {
		s.rules = append(s.rules, commandRules{run: spec.Handler.(handler)})
	}
	return nil
}

// mode returns the mode that INFO and HELLO show.
func (s *session) mode() string {
	if s.client.Options.Clustered {
		return "cluster"
	}
	return "standalone"
}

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
		if text := s.redirection(slot, e, args); text != "" {
			return text
		}
	}
	if s.srv.rules[e.Index].clusterRefusal != nil && !s.multi.open { // in a transaction, the error is among the replies of EXEC
		return s.srv.rules[e.Index].clusterRefusal(s.srv, args)
	}
	return ""
}

// isRedirection reports whether an error is MOVED or CROSSSLOT. EXEC returns these unchanged, so that clients can act on them.
func isRedirection(text string) bool {
	return text == errs.CrossSlot || strings.HasPrefix(text, "MOVED ")
}

// A destination says where the commands for a group belong.
type destination struct {
	group   int
	here    bool          // this node accepts the commands
	leader  topology.Node // if not here
	refusal string        // the error for the client if there is no leader
}

// destinations are decided once for a whole batch, by one cluster map. Otherwise the first write of a pipeline could be redirected and the
// second one executed. The client would then repeat the first one after the second.
type destinations struct {
	by      *clustermap.Map // nil before the first decision
	checked bool            // the node has tried to update its map since it took by
	decided []destination

	// The node of the last redirection, how many batches were redirected there, and since when; see redirectsTooOften.
	node  string
	count int
	since time.Time
}

// forget begins a new batch.
func (d *destinations) forget() { d.by, d.checked, d.decided = nil, false, d.decided[:0] }

// After maxRedirections batches with a redirection to the same node within redirectionPeriod, the commands of a connection are executed
// instead, until the period ends. Some clients do not learn from MOVED, or keep a connection busy with it while they reload their map.
const (
	maxRedirections   = 100
	redirectionPeriod = time.Second
)

// redirectsTooOften counts a batch that is to be redirected to a node, and reports whether there were too many.
func (d *destinations) redirectsTooOften(node string, now time.Time) bool {
	if node != d.node || now.Sub(d.since) > redirectionPeriod {
		d.node, d.count, d.since = node, 0, now
	}
	d.count++
	return d.count > maxRedirections
}

// redirection returns "" if this node accepts a command for a slot. Otherwise it returns MOVED, or another error if there is no leader.
func (s *session) redirection(slot int, e *commands.Info, args [][]byte) string {
	all := &s.destinations
	switch {
	case s.srv.node.Cluster() == nil:
		return errs.Loading
	case all.by == nil:
		all.by = s.srv.node.ClusterMap()
	}
	number := all.by.Owner(slot).Number
	i := slices.IndexFunc(all.decided, func(d destination) bool { return d.group == number })
	if i >= 0 && all.decided[i].here {
		return ""
	}
	if g := s.srv.groups.Serving(number); g != nil && !g.Leads() && s.followerServes(e, args) {
		return ""
	}
	if i < 0 {
		i, all.decided = len(all.decided), append(all.decided, s.findDestination(number))
	}
	switch d := &all.decided[i]; {
	case d.here:
		s.client.Options.Led = true // the client expects the reads of a master, whatever read-consistency says
		return ""
	case d.refusal != "":
		return d.refusal
	default:
		return rediscluster.Moved(slot, d.leader)
	}
}

// redirectionAfterMove is redirection for a blocking command that is about to be repeated, because its slot has moved. In cluster mode the
// client waits at the new master.
func (s *session) redirectionAfterMove(e *commands.Info, args [][]byte) string {
	slot := e.Spec.SlotOf(args)
	if !s.client.Options.Clustered || !e.Spec.Is(command.Blocking) || slot < 0 {
		return ""
	}
	s.destinations.forget()
	return s.redirection(slot, e, args)
}

// findDestination waits until a group of which this node has a copy has a leader that answers, for at most request-timeout. Without a copy,
// the node refuses the commands of a lost group at once. If it does not know where clients reach the leader, it accepts the commands.
func (s *session) findDestination(number int) destination {
	d := destination{group: number}
	if d.here = s.srv.node.Cluster().Leads(number); d.here {
		return d
	}
	if s.srv.groups.Serving(number) != nil {
		if d.refusal = s.awaitLeader(number, s.srv.node.Settings.RequestTimeout()); d.refusal != "" {
			return d
		}
	} else if g := s.srv.node.ClusterMap().Group(number); g != nil && s.srv.leaders.IsLost(g) {
		d.refusal = errs.NoLeader
		return d
	}
	var known bool
	d.leader, known = s.srv.leaders.LeaderOf(number)
	d.here = !known || d.leader.ID == s.srv.node.ID
	if !d.here && s.srv.node.ClusterMap().IsSpread() {
		d.here = s.destinations.redirectsTooOften(d.leader.ID, time.Now()) || s.slotsHaveLeft(number)
	}
	return d
}

// slotsHaveLeft updates this node's cluster map, and reports whether a group has given up slots that it has in the map of the batch.
//
// Nodes learn of a move at different times. By an old map, the new master would send a client back to the old one, which has just sent it
// here. Clients follow only a few redirections, and without a pause.
func (s *session) slotsHaveLeft(number int) bool {
	all, c := &s.destinations, s.srv.node.Cluster()
	if !all.checked && c.Status(core.RootGroup).LeaderID != "" {
		all.checked, s.client.Delays.Ever = true, true
		_ = c.WaitLinearizable(s.client.Deadline.Begin(core.StateTimeout), core.RootGroup, false) // if that fails, the map is the best that the node has
		s.client.Deadline.End()
	}
	now := s.srv.node.ClusterMap().Group(number)
	return now == nil || !all.by.Group(number).Slots.Minus(now.Slots).IsEmpty()
}

// followerServes reports whether a follower accepts a command that has a slot. It accepts commands on shard channels, and reads after
// READONLY.
func (s *session) followerServes(e *commands.Info, args [][]byte) bool {
	switch {
	case e.Spec.Is(command.PubSub):
		return true
	case !s.profile().readOnly:
		return false
	case e.Spec.Is(command.RunQueue):
		return !slices.ContainsFunc(s.multi.queue, func(q queued) bool { return s.srv.node.DeclaresWrite(q.Spec, q.args) })
	}
	return !s.srv.node.DeclaresWrite(e.Spec, args)
}

// awaitLeader waits until this node leads a group, or hears from its leader. It returns an error text if that takes longer than limit.
//
// A follower notices the death of its leader only after heartbeat-timeout. So it asks the leader before it sends a client there.
func (s *session) awaitLeader(number int, limit time.Duration) string {
	c, until := s.srv.node.Cluster(), time.Now().Add(limit)
	for attempts := 0; !c.Leads(number); attempts++ {
		began := time.Now()
		if !began.Before(until) {
			return errs.NoLeader
		}
		s.client.Delays.Ever = true
		ctx := s.client.Deadline.Begin(min(until.Sub(began), core.StateTimeout))
		err := c.WaitLinearizable(ctx, number, false)
		st := c.Status(number)
		// WaitLinearizable also fails if this node is far behind. So any message from the leader since this attempt began counts too.
		contacted := st.Contact >= 0 && st.Contact < time.Since(began)
		heard := st.LeaderID != "" && st.LeaderID != st.NodeID && (err == nil || contacted)
		if !heard {
			err = c.AwaitRetry(ctx, number, attempts)
		}
		s.client.Deadline.End()
		if !heard || attempts > 0 {
			s.client.Delays.Add(began)
		}
		if heard {
			break
		}
		if err != nil && !errors.Is(err, context.DeadlineExceeded) { // the session or the node ends
			return errs.NoLeader
		}
	}
	return ""
}

// clusterLinks returns the connections to the other nodes in cluster mode. Otherwise there are none, as in Redis.
func (s *session) clusterLinks() []topology.Link {
	if c := s.srv.node.Cluster(); c != nil && s.client.Options.Clustered {
		return c.Links()
	}
	return nil
}
