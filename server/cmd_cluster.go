package server

import (
	"bytes"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/rediscluster"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/topology"
)

// clusterCommands returns the commands of Redis Cluster. Without cluster-enabled, all of them reply with an error, as in Redis.
func clusterCommands() []*command.Spec {
	const (
		query  = command.Stale
		admin  = command.Admin | command.Stale
		change = admin | command.NoAsyncLoading
		nodes  = "O(N) where N is the number of nodes"
		slots  = "O(N) where N is the number of slots that are named"
	)
	varies := []string{"nondeterministic_output"}
	sub := func(name, usage, since, complexity string, flags command.Flags, tips []string, summary string, run handler) *command.Spec {
		return &command.Spec{Name: name, Usage: usage, Since: since, Complexity: complexity, Flags: flags, Tips: tips,
			Summary: summary, Handler: inClusterMode(run)}
	}
	slavesSub := sub("slaves", "node-id:string", "3.0.0", "O(1)", admin, varies, "List the replicas of a master", clusterReplicas)
	slavesSub.Deprecated, slavesSub.ReplacedBy = "5.0.0", "`CLUSTER REPLICAS`"
	slotsSub := sub("slots", "", "3.0.0", nodes, query, varies, "Return the nodes that serve each range of slots", clusterSlots)
	slotsSub.Deprecated, slotsSub.ReplacedBy = "7.0.0", "`CLUSTER SHARDS`"
	own := func(name, usage, summary string, run handler) *command.Spec {
		spec := sub(name, usage, "", slots, change|command.Own, nil, summary, run)
		spec.Level = fsm.LevelGroups
		return spec
	}
	return []*command.Spec{{Name: "cluster", Group: "cluster", Since: "3.0.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about Redis Cluster",
		Differs: "It needs [cluster mode](cluster-mode.md). Slots move as a whole, and always have an owner. MEET needs one empty node, and FORGET removes a node from the whole cluster.",
		Sub: []*command.Spec{
			sub("addslots", "slot:integer [slot:integer ...]", "3.0.0", slots, change, nil,
				"Assign slots to a node", withSlots(false, addSlots)),
			sub("addslotsrange", "start-slot:integer end-slot:integer [start-slot:integer end-slot:integer ...]", "7.0.0", slots, change, nil,
				"Assign ranges of slots to a node", withSlots(true, addSlots)),
			sub("bumpepoch", "", "3.0.0", "O(1)", change, varies, "Advance the configuration epoch", clusterBumpEpoch),
			own("cancelslotmigrations", "", "Cancel the moves of this node's slots", clusterCancelMigrations),
			sub("count-failure-reports", "node-id:string", "3.0.0", "O(N) where N is the number of reports", admin, varies,
				"Count the failure reports about a node", clusterFailureReports),
			inSlot(countKeysIn, sub("countkeysinslot", "slot:integer", "3.0.0", "O(1)", query, nil, "Count the keys of a slot", clusterCountKeys)),
			sub("delslots", "slot:integer [slot:integer ...]", "3.0.0", slots, change, nil,
				"Remove slots from a node", withSlots(false, delSlots)),
			sub("delslotsrange", "start-slot:integer end-slot:integer [start-slot:integer end-slot:integer ...]", "7.0.0", slots, change, nil,
				"Remove ranges of slots from a node", withSlots(true, delSlots)),
			sub("failover", "options=[FORCE | TAKEOVER]", "3.0.0", "O(1)", change, nil, "Make a replica the master", clusterFailover),
			sub("flushslots", "", "3.0.0", "O(1)", change, nil, "Remove all slots from a node", clusterFlushSlots),
			sub("forget", "node-id:string", "3.0.0", "O(1)", change, nil,
				"Remove a node from the list of nodes", clusterForget),
			inSlot(listKeysIn, sub("getkeysinslot", "slot:integer count", "3.0.0", "O(N) where N is the number of keys that are asked for", query, varies,
				"Return some keys of a slot", clusterGetKeys)),
			sub("info", "", "3.0.0", "O(1)", query, varies, "Return the state of the cluster", clusterInfo),
			sub("keyslot", "key:string", "3.0.0", "O(N) where N is the length of the key", query, nil,
				"Return the slot of a key", clusterKeyslot),
			sub("links", "", "7.0.0", nodes, query, varies, "List the connections between nodes", clusterLinks),
			sub("meet", "ip:string port:integer [cluster_bus_port:integer]", "3.0.0", "O(1)", change, nil,
				"Connect to another node", clusterMeet),
			own("migrateslots", "SLOTSRANGE start-slot:integer end-slot:integer [start-slot:integer end-slot:integer ...] NODE node-id:string",
				"Move ranges of slots to another node", clusterMigrateSlots),
			sub("myid", "", "3.0.0", "O(1)", query, nil, "Return the ID of the node", clusterMyID),
			sub("nodes", "", "3.0.0", nodes, query, varies, "List the nodes in the format of the node's configuration file", clusterNodes),
			sub("replicas", "node-id:string", "5.0.0", "O(1)", admin, varies, "List the replicas of a master", clusterReplicas),
			sub("replicate", "node-id:string", "3.0.0", "O(1)", change, nil,
				"Make a node the replica of a master", clusterReplicate),
			sub("reset", "hard_soft=[HARD | SOFT]", "3.0.0", nodes, admin|command.NoScript, nil,
				"Reset a node", clusterReset),
			sub("saveconfig", "", "3.0.0", "O(1)", change, nil, "Write the configuration file of the node", clusterSaveConfig),
			sub("set-config-epoch", "config-epoch:integer", "3.0.0", "O(1)", change, nil,
				"Set the configuration epoch of a new node", clusterSetEpoch),
			sub("setslot", "slot:integer subcommand=<IMPORTING node-id:string | MIGRATING node-id:string | NODE node-id:string | STABLE>", "3.0.0", "O(1)", change, nil,
				"Assign a slot to a node, or mark it as migrating", clusterSetSlot),
			sub("shards", "", "7.0.0", nodes, query, varies, "Return the slots and nodes of each shard", clusterShards),
			slavesSub,
			slotsSub,
			command.HelpSub("5.0.0", inClusterMode(helpCommand)),
		}}}
}

// inClusterMode returns a handler that calls run in cluster mode, and replies with an error otherwise.
func inClusterMode(run handler) handler {
	return func(s *session, args [][]byte, out reply.Sink) {
		if !s.client.Options.Clustered {
			out.Error(errs.NoCluster)
			return
		}
		run(s, args, out)
	}
}

// refuseWith returns a handler that replies with an error.
func refuseWith(text string) handler {
	return func(_ *session, _ [][]byte, out reply.Sink) { out.Error(text) }
}

// topologyAfterElection returns the map for a client. During an election it first waits for the new leader, for at most readyTimeout.
// A client asks for the map when its master has failed, and most clients give up after a few attempts.
//
// After a start it also waits until the node has caught up, and current says whether it has. Until then the map may be of any age, and lack
// masters.
func (s *session) topologyAfterElection() (_ topology.Map, current bool) {
	until := time.Now().Add(min(readyTimeout, s.srv.node.Settings.RequestTimeout()))
	if !s.srv.node.Ready.Load() {
		s.worker.Load().HandOff()
		select {
		case <-s.srv.node.Start.CaughtUp:
		case <-time.After(time.Until(until)):
		}
	}
	current, m := s.srv.node.Ready.Load(), s.srv.node.ClusterMap()
	for i := range m.Groups {
		if g := &m.Groups[i]; !g.Slots.IsEmpty() && s.srv.groups.Hosted(g.Number) != nil {
			s.client.Untimed(func() string {
				text := s.awaitLeader(g.Number, time.Until(until))
				s.awaitSuccessor(g.Number, until)
				return text
			})
		}
	}
	return s.srv.leaders.Topology(), current
}

func clusterSlots(s *session, _ [][]byte, out reply.Sink) {
	if m, current := s.topologyAfterElection(); current {
		rediscluster.WriteSlots(out, m)
	} else {
		out.Error(errs.CatchingUp)
	}
}

func clusterShards(s *session, _ [][]byte, out reply.Sink) {
	if m, current := s.topologyAfterElection(); current {
		rediscluster.WriteShards(out, m)
	} else {
		out.Error(errs.CatchingUp)
	}
}

// clusterNodes answers also with an old map, because operators use it to look at a node that does not get ready.
func clusterNodes(s *session, _ [][]byte, out reply.Sink) {
	m, _ := s.topologyAfterElection()
	if s.seesNewNode() && len(m.Groups) == 1 {
		m.Groups[0].Slots = topology.Ranges(s.srv.tools.claimed())
	}
	s.srv.tools.list(m)
	s.conn.listsNodes.Store(true)
	out.Verbatim("txt", rediscluster.Nodes(m, time.Now()))
}

func clusterInfo(s *session, _ [][]byte, out reply.Sink) {
	m := s.srv.leaders.Topology()
	out.Verbatim("txt", rediscluster.Info(m, s.srv.leaders.ClusterStateOK(m)))
}

func clusterMyID(s *session, _ [][]byte, out reply.Sink) {
	out.Text(topology.Node{ID: s.srv.node.ID}.Name())
}

func clusterKeyslot(_ *session, args [][]byte, out reply.Sink) { out.Int(int64(command.Slot(args[2]))) }

func clusterLinks(s *session, _ [][]byte, out reply.Sink) {
	rediscluster.WriteLinks(out, s.clusterLinks())
}

// clusterSaveConfig has nothing left to write: a change of the members is on disk before it is acknowledged.
func clusterSaveConfig(_ *session, _ [][]byte, out reply.Sink) { out.Status("OK") }

func clusterReplicas(s *session, args [][]byte, out reply.Sink) {
	m, _ := s.topologyAfterElection()
	g, n, ok := rediscluster.Find(m, string(args[2]))
	switch {
	case !ok:
		out.Error(errUnknownNode(args[2]))
	case n.ID != g.Leader:
		out.Error(errs.NotMaster)
	default:
		rediscluster.WriteReplicas(out, m, g, time.Now())
	}
}

// clusterFailureReports replies 1 if this node finds the other one down, and otherwise 0. Nodes do not report failures to each other.
func clusterFailureReports(s *session, args [][]byte, out reply.Sink) {
	switch _, n, ok := rediscluster.Find(s.srv.leaders.Topology(), string(args[2])); {
	case !ok:
		out.Error(errUnknownNode(args[2]))
	case n.Down:
		out.Int(1)
	default:
		out.Int(0)
	}
}

func errUnknownNode(name []byte) string {
	return "ERR Unknown node " + commandinfo.CText(name, commandinfo.QuotedBytes)
}

func clusterCountKeys(s *session, args [][]byte, out reply.Sink) {
	slot, ok := fsm.ParseInt(args[2])
	switch {
	case !ok:
		out.Error(errs.NotInteger)
	case slot < 0 || slot >= command.Slots:
		out.Error(errs.Slot)
	case !s.covers(int(slot)):
		out.Int(0)
	default:
		s.out.WriteReply(s.runAtSlot(int(slot), args))
	}
}

func clusterGetKeys(s *session, args [][]byte, out reply.Sink) {
	slot, slotOK := fsm.ParseInt(args[2])
	count, countOK := fsm.ParseInt(args[3])
	switch {
	case !slotOK || !countOK:
		out.Error(errs.NotInteger)
	case slot < 0 || slot >= command.Slots || count < 0:
		out.Error(errs.SlotOrCount)
	case s.srv.isMoving(int(slot)) || !s.covers(int(slot)):
		out.Array(0)
	default:
		s.worker.Load().HandOff() // a slot may have millions of keys
		s.out.WriteReply(s.runAtSlot(int(slot), args))
	}
}

// covers reports whether a slot is in the scope of the session. As in Redis, a node has no keys in the slots of other shards.
func (s *session) covers(slot int) bool {
	if !s.srv.node.ClusterMap().IsSpread() {
		return true
	}
	scope := s.client.Scope(s.srv.node.ClusterMap())
	return scope.Has(slot)
}

// runAtSlot runs the Task of the present command in the group that has a slot, and returns the reply.
func (s *session) runAtSlot(slot int, args [][]byte) []byte {
	if s.srv.node.Cluster() == nil && s.srv.node.ClusterMap().IsSpread() {
		return resp.AppendError(nil, errs.Loading)
	}
	if text := s.client.Untimed(s.awaitCluster); text != "" {
		return resp.AppendError(nil, text)
	}
	return s.client.RunTask(s.command.Load(), s.db, slot, args)
}

// inSlot gives a subcommand whose first argument is a slot a Task that calls answer.
func inSlot(answer func(m *fsm.Machine, slot uint16, args [][]byte, out reply.Sink), spec *command.Spec) *command.Spec {
	spec.Hooks = hooks{inCopy: always(func(c *router.Client, g *groups.Copy, call *router.Call, out *output.Buffer) {
		n, _ := fsm.ParseInt(call.Args[2])
		slot := uint16(n) % command.Slots
		router.ReadSlot(c, g, c.ReadLevel(g.Leads()), int(slot), out, func() { answer(g.Machine, slot, call.Args, out) })
	})}
	return spec
}

func countKeysIn(m *fsm.Machine, slot uint16, _ [][]byte, out reply.Sink) {
	out.Int(int64(m.CountKeysInSlot(slot)))
}

func listKeysIn(m *fsm.Machine, slot uint16, args [][]byte, out reply.Sink) {
	count, _ := fsm.ParseInt(args[3])
	keys := m.KeysInSlot(slot, int(max(0, count)))
	out.Array(len(keys))
	for _, key := range keys {
		out.Text(key)
	}
}

// clusterFailover makes this node the leader. FORCE and TAKEOVER change nothing: no node can lead without the votes of a majority.
func clusterFailover(s *session, args [][]byte, out reply.Sink) {
	switch {
	case len(args) > 3:
		out.Error(errs.SubcommandArgs("CLUSTER", args[1]))
	case len(args) == 3 && !command.IsWord(args[2], "FORCE") && !command.IsWord(args[2], "TAKEOVER"):
		out.Error(errs.Syntax)
	case s.srv.node.ClusterMap().IsSpread():
		okOrError(out, s.awaitGoal(changeTimeout, s.srv.takeOverShard()))
	case s.srv.node.Leads():
		out.Error(errs.FailoverMaster)
	default:
		if text := s.client.Untimed(s.takeLeadership); text != "" {
			out.Error(text)
			return
		}
		out.Status("OK")
	}
}

// takeLeadership asks the leader to transfer its leadership to this node, and waits until this node leads. It returns an error text
// otherwise.
func (s *session) takeLeadership() string {
	if text := s.awaitCluster(); text != "" {
		return text
	}
	c, timeout := s.srv.node.Cluster(), s.srv.node.Settings.RequestTimeout()
	if s.awaitLeader(core.RootGroup, timeout) != "" {
		return errs.FailoverNoLeader
	}
	if st := c.Status(core.RootGroup); st.LeaderID != st.NodeID {
		err := c.RequestTransfer(s.client.Begin(), core.RootGroup, st.Term, st.NodeID)
		s.client.Deadline.End()
		if err != nil {
			return errs.FailoverFailed + oneLine(err.Error())
		}
	}
	if s.awaitLeader(core.RootGroup, timeout) != "" || !c.Leads(core.RootGroup) {
		return errs.FailoverFailed + "this node has not won the election; try again"
	}
	return ""
}

// clusterOnlyCommands returns the commands that exist only in cluster mode; see commands.Table.Unlisted.
func clusterOnlyCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "asking", Summary: "Allow the next command on a slot that is being imported", Since: "3.0.0", Group: "cluster",
			Complexity: "O(1)", Flags: command.Fast, Categories: command.CatConnection, Handler: handler(askingCommand)},
		{Name: "failover", Usage: "[arg [arg ...]]", Summary: "Refused in favour of CLUSTER FAILOVER", Since: "6.2.0", Group: "server",
			Complexity: "O(1)", Flags: command.Admin | command.NoScript | command.Stale, Handler: refuseWith(errs.ClusterFailover)},
	}
}

// askingCommand has no effect on the next command, since a slot moves as a whole.
func askingCommand(_ *session, _ [][]byte, out reply.Sink) { out.Status("OK") }

// clusterRefusalOf returns commandRules.clusterRefusal for a command, or nil. Cluster mode refuses commands that use a database other
// than 0 or keys that they do not name, and scripts with the flag no-cluster.
func clusterRefusalOf(spec *command.Spec) func(s *Server, args [][]byte) string {
	switch spec.FullName() {
	case "move":
		return func(*Server, [][]byte) string { return errs.ClusterMove }
	case "swapdb":
		return func(*Server, [][]byte) string { return errs.ClusterSwap }
	case "copy":
		return refuseCopy
	case "sort", "sort_ro":
		return func(_ *Server, args [][]byte) string {
			if option := spec.DynamicKeysOption(args); option != "" {
				return "ERR " + option + " option of SORT denied in Cluster mode."
			}
			return ""
		}
	}
	if spec.Script == 0 {
		return nil
	}
	return func(s *Server, args [][]byte) string {
		mayHaveFlags := spec.Script != command.BySource || bytes.HasPrefix(args[1], []byte("#!"))
		if mayHaveFlags && s.node.Machine.HintScript(spec, args).NoCluster {
			return errs.ClusterScript
		}
		return ""
	}
}

// refuseCopy refuses COPY to another database. If an option is invalid, the command replies with that error itself.
func refuseCopy(s *Server, args [][]byte) (text string) {
	for i := 3; i < len(args); i++ {
		if command.IsWord(args[i], "REPLACE") {
			continue
		}
		if !command.IsWord(args[i], "DB") || i+1 == len(args) {
			return ""
		}
		i++
		switch n, ok := fsm.ParseInt(args[i]); {
		case !ok || n < 0 || n >= int64(s.node.Machine.Databases()):
			return ""
		case n == 0:
			text = "" // of several, the last one counts
		default:
			text = errs.ClusterCopy
		}
	}
	return text
}
