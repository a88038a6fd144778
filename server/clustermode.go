package server

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/rediscluster"
	"github.com/redraftdb/redraft/server/topology"
)

// This file routes commands as Redis Cluster does, if cluster-enabled is set: key → slot → group → leader. Sessions at plain-port
// are not in cluster mode; see session.clustered.
//
// slotGate only decides whether this node accepts a command. An accepted command runs as it does without cluster mode. If the leadership
// changes meanwhile, a write is forwarded, a read asks the new leader, and a blocked client keeps waiting. So an outdated map costs time,
// but never causes a wrong answer.

// clusterMode is what the server needs in cluster mode only.
type clusterMode struct {
	plainPort      bool // some clients may not be in cluster mode
	otherDatabases bool // databases other than 0 had keys at the last tick; only tick uses it
}

// hasPlainPort reports whether plain-port is set.
func (s *Server) hasPlainPort() bool { return s.config.Int("plain-port") != 0 }

// setUpClusterMode adds the gate and the commands of cluster mode, if cluster-enabled is set.
func (s *Server) setUpClusterMode() (err error) {
	if !s.config.Bool("cluster-enabled") {
		return nil
	}
	s.clusterMode, s.gates = &clusterMode{plainPort: s.hasPlainPort()}, gates(slotGate)
	for _, e := range s.commands.all {
		e.clusterRefusal = clusterRefusalOf(e.spec)
	}
	if s.commands.unlisted, err = command.NewTable(clusterOnlyCommands()...); err != nil {
		return err
	}
	for _, spec := range s.commands.unlisted.All() {
		s.commands.bySpec[spec] = &commandInfo{spec: spec, name: spec.Name, run: spec.Handler.(handler)}
	}
	return nil
}

// mode returns the mode that INFO and HELLO show.
func (s *session) mode() string {
	if s.clustered {
		return "cluster"
	}
	return "standalone"
}

// slotGate refuses commands whose keys are in several slots, or belong to another node, and commands that cluster mode does not allow.
// A transaction is checked command by command, and as a whole at EXEC.
func slotGate(s *session, e *commandInfo, args [][]byte) string {
	if !s.clustered {
		return ""
	}
	slot := e.spec.SlotOf(args)
	if e.spec.Is(command.RunQueue) {
		for _, q := range s.multi.queue {
			slot = command.CommonSlot(slot, q.spec.SlotOf(q.args))
		}
	}
	if slot == command.SeveralSlots {
		return errCrossSlot
	}
	if slot != command.NoSlot {
		if text := s.redirection(slot, e, args); text != "" {
			return text
		}
	}
	if e.clusterRefusal != nil && !s.multi.open { // in a transaction, the error is among the replies of EXEC
		return e.clusterRefusal(s.srv, args)
	}
	return ""
}

// isRedirection reports whether an error is MOVED or CROSSSLOT. EXEC returns these unchanged, so that clients can act on them.
func isRedirection(text string) bool {
	return text == errCrossSlot || strings.HasPrefix(text, "MOVED ")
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
func (s *session) redirection(slot int, e *commandInfo, args [][]byte) string {
	all := &s.destinations
	switch {
	case s.pinned:
		return ""
	case s.srv.cluster() == nil:
		return errLoading
	case all.by == nil:
		all.by = s.srv.clusterMap()
	}
	number := all.by.Owner(slot).Number
	i := slices.IndexFunc(all.decided, func(d destination) bool { return d.group == number })
	if i >= 0 && all.decided[i].here {
		return ""
	}
	if g := s.srv.serving(number); g != nil && !g.leads() && s.followerServes(e, args) {
		return ""
	}
	if i < 0 {
		i, all.decided = len(all.decided), append(all.decided, s.findDestination(number))
	}
	switch d := &all.decided[i]; {
	case d.here:
		s.led = true // the client expects the reads of a master, whatever read-consistency says
		return ""
	case d.refusal != "":
		return d.refusal
	default:
		return rediscluster.Moved(slot, d.leader)
	}
}

// redirectionAfterMove is redirection for a blocking command that is about to be repeated, because its slot has moved. In cluster mode the
// client waits at the new master.
func (s *session) redirectionAfterMove(e *commandInfo, args [][]byte) string {
	slot := e.spec.SlotOf(args)
	if !s.clustered || !e.spec.Is(command.Blocking) || slot < 0 {
		return ""
	}
	s.destinations.forget()
	return s.redirection(slot, e, args)
}

// findDestination waits until a group of which this node has a copy has a leader that answers, for at most request-timeout. Without a copy,
// the node refuses the commands of a lost group at once. If it does not know where clients reach the leader, it accepts the commands.
func (s *session) findDestination(number int) destination {
	d := destination{group: number}
	if d.here = s.srv.cluster().Leads(number); d.here {
		return d
	}
	if s.srv.serving(number) != nil {
		if d.refusal = s.awaitLeader(number, s.srv.settings.requestTimeout()); d.refusal != "" {
			return d
		}
	} else if g := s.srv.clusterMap().Group(number); g != nil && s.srv.isLost(g) {
		d.refusal = errNoLeader
		return d
	}
	var known bool
	d.leader, known = s.srv.leaderOf(number)
	d.here = !known || d.leader.ID == s.srv.nodeID
	if !d.here && s.usesMap() {
		d.here = s.destinations.redirectsTooOften(d.leader.ID, time.Now()) || s.slotsHaveLeft(number)
	}
	return d
}

// slotsHaveLeft updates this node's cluster map, and reports whether a group has given up slots that it has in the map of the batch.
//
// Nodes learn of a move at different times. By an old map, the new master would send a client back to the old one, which has just sent it
// here. Clients follow only a few redirections, and without a pause.
func (s *session) slotsHaveLeft(number int) bool {
	all, c := &s.destinations, s.srv.cluster()
	if !all.checked && c.Status(rootGroup).LeaderID != "" {
		all.checked, s.delayed = true, true
		_ = c.WaitLinearizable(s.deadline.Begin(stateTimeout), rootGroup, false) // if that fails, the map is the best that the node has
		s.deadline.End()
	}
	now := s.srv.clusterMap().Group(number)
	return now == nil || !all.by.Group(number).Slots.Minus(now.Slots).IsEmpty()
}

// leaderOf returns the ID and the address for clients of the leader of a group. A node that has no copy of the group knows it from the
// cluster map. ok is false if either is not known.
func (s *Server) leaderOf(number int) (n topology.Node, ok bool) {
	if s.serving(number) != nil {
		members := s.cluster().Members(number)
		if id := s.cluster().Status(number).LeaderID; slices.ContainsFunc(members, func(m Member) bool { return m.ID == id }) {
			n.ID = id
		}
	} else if g := s.clusterMap().Group(number); g != nil {
		n.ID = s.reportedLeader(g)
	}
	n.Host, n.Port = hostAndPort(s.clientAddr(n.ID))
	return n, n.Port != 0
}

// followerServes reports whether a follower accepts a command that has a slot. It accepts commands on shard channels, and reads after
// READONLY.
func (s *session) followerServes(e *commandInfo, args [][]byte) bool {
	switch {
	case e.spec.Is(command.PubSub):
		return true
	case !s.profile().readOnly:
		return false
	case e.spec.Is(command.RunQueue):
		return !slices.ContainsFunc(s.multi.queue, func(q queued) bool { return s.srv.declaresWrite(q.spec, q.args) })
	}
	return !s.srv.declaresWrite(e.spec, args)
}

// declaresWrite reports whether a command writes according to its flags, or to those of its script. As in Redis, a script without
// flags counts as a read.
func (s *Server) declaresWrite(spec *command.Spec, args [][]byte) bool {
	if spec.Script == 0 {
		return spec.IsWrite()
	}
	hint := s.machine.HintScript(spec, args)
	return hint.Declared && !hint.ReadsOnly
}

// awaitLeader waits until this node leads a group, or hears from its leader. It returns an error text if that takes longer than limit.
//
// A follower notices the death of its leader only after heartbeat-timeout. So it asks the leader before it sends a client there.
func (s *session) awaitLeader(number int, limit time.Duration) string {
	c, until := s.srv.cluster(), time.Now().Add(limit)
	for attempts := 0; !c.Leads(number); attempts++ {
		began := time.Now()
		if !began.Before(until) {
			return errNoLeader
		}
		s.delayed = true
		ctx := s.deadline.Begin(min(until.Sub(began), stateTimeout))
		err := c.WaitLinearizable(ctx, number, false)
		st := c.Status(number)
		// WaitLinearizable also fails if this node is far behind. So any message from the leader since this attempt began counts too.
		contacted := st.Contact >= 0 && st.Contact < time.Since(began)
		heard := st.LeaderID != "" && st.LeaderID != st.NodeID && (err == nil || contacted)
		if !heard {
			err = c.AwaitRetry(ctx, number, attempts)
		}
		s.deadline.End()
		if !heard || attempts > 0 {
			s.noteDelay(began)
		}
		if heard {
			break
		}
		if err != nil && !errors.Is(err, context.DeadlineExceeded) { // the session or the node ends
			return errNoLeader
		}
	}
	return ""
}

// watchClusterMode keeps the map fresh, so that a follower knows who is down and who led last when a client asks. It also warns of keys
// that clients cannot reach. tick calls it every second.
func (s *Server) watchClusterMode() {
	mode := s.clusterMode
	if mode == nil || s.cluster() == nil {
		return
	}
	s.rootTopology()
	warned := mode.otherDatabases
	mode.otherDatabases = !mode.plainPort && s.ready.Load() && s.machine.UsesOtherDatabases()
	if mode.otherDatabases && !warned {
		s.log.Warn("databases other than 0 have keys, which clients cannot select with cluster-enabled. " +
			"The keys are kept; INFO keyspace counts them. To reach them, start a node without cluster-enabled, or with plain-port")
	}
}

// clusterStateOK reports whether cluster_state is ok: this node serves clients, and no slot is lost.
func (s *Server) clusterStateOK(m topology.Map) bool {
	return s.ready.Load() && !s.removed.Load() && !slices.ContainsFunc(m.Groups, func(g topology.Group) bool { return g.Lost > 0 })
}

// clusterLinks returns the connections to the other nodes in cluster mode. Otherwise there are none, as in Redis.
func (s *session) clusterLinks() []topology.Link {
	if c := s.srv.cluster(); c != nil && s.clustered {
		return c.Links()
	}
	return nil
}
