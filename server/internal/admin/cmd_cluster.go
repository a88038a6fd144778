package admin

import (
	"context"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/internal/slotjobs"
	"github.com/redraftdb/redraft/server/rediscluster"
	"github.com/redraftdb/redraft/server/topology"
)

// Cluster implements CLUSTER, for the clients and tools of Redis Cluster.
type Cluster struct {
	Node     *core.Node
	Groups   *groups.Set
	Leaders  *leaders.View
	Members  *Members
	Shutdown func(save, now bool) error // stops the process; see server.Options
	// Meet joins this node and another node into one cluster; see server.Options. It may be nil.
	Meet func(ctx context.Context, addr, clusterAddr string) (leave func(), err error)
	// Jobs lists the slot moves that clients have requested from this node. The server updates the list with each new cluster map.
	Jobs slotjobs.List

	tools toolState
}

// Commands returns the commands of Redis Cluster. Without cluster-enabled, all of them reply with an error, as in Redis.
func (cl *Cluster) Commands() []*command.Spec {
	const (
		query  = command.Stale
		admin  = command.Admin | command.Stale
		change = admin | command.NoAsyncLoading
		nodes  = "O(N) where N is the number of nodes"
		slots  = "O(N) where N is the number of slots that are named"
	)
	varies := []string{"nondeterministic_output"}
	sub := func(name, usage, since, complexity string, flags command.Flags, tips []string, summary string,
		run session.Handler) *command.Spec {
		return &command.Spec{Name: name, Usage: usage, Since: since, Complexity: complexity, Flags: flags, Tips: tips,
			Summary: summary, Handler: inClusterMode(run)}
	}
	slavesSub := sub("slaves", "node-id:string", "3.0.0", "O(1)", admin, varies, "List the replicas of a master", cl.clusterReplicas)
	slavesSub.Deprecated = "5.0.0"
	slavesSub.ReplacedBy = "`CLUSTER REPLICAS`"
	slotsSub := sub("slots", "", "3.0.0", nodes, query, varies, "Return the nodes that serve each range of slots", cl.clusterSlots)
	slotsSub.Deprecated = "7.0.0"
	slotsSub.ReplacedBy = "`CLUSTER SHARDS`"
	shardID := sub("myshardid", "", "7.2.0", nodes, query, varies, "Return the ID of the node's shard", cl.clusterMyShardID)
	shardID.Level = fsm.LevelRedis8
	replicate := sub("replicate", "master=<node-id:string | NO ONE>", "3.0.0", "O(1)", change, nil,
		"Make a node the replica of a master, or an empty master", cl.clusterReplicate)
	replicate.Earlier = command.EarlierArity{Below: fsm.LevelRedis8, Arity: 3}
	return []*command.Spec{{Name: "cluster", Group: "cluster", Since: "3.0.0", Complexity: "Depends on subcommand.",
		Summary: "A container for commands about Redis Cluster",
		Differs: "Requires [cluster mode](cluster-mode.md). A slot moves as a whole and always has an owner. MEET requires one of the " +
			"two nodes to be empty, and FORGET removes a node from the whole cluster.",
		Sub: append(jobCommands{cl}.subcommands(),
			sub("addslots", "slot:integer [slot:integer ...]", "3.0.0", slots, change, nil,
				"Assign slots to a node", withSlots(false, cl.addSlots)),
			sub("addslotsrange", "start-slot:integer end-slot:integer [start-slot:integer end-slot:integer ...]", "7.0.0", slots, change,
				nil, "Assign ranges of slots to a node", withSlots(true, cl.addSlots)),
			sub("bumpepoch", "", "3.0.0", "O(1)", change, varies, "Advance the configuration epoch", cl.clusterBumpEpoch),
			sub("count-failure-reports", "node-id:string", "3.0.0", "O(N) where N is the number of reports", admin, varies,
				"Count the failure reports about a node", cl.clusterFailureReports),
			inSlot(countKeysIn, sub("countkeysinslot", "slot:integer", "3.0.0", "O(1)", query, nil, "Count the keys of a slot",
				cl.clusterCountKeys)),
			sub("delslots", "slot:integer [slot:integer ...]", "3.0.0", slots, change, nil,
				"Remove slots from a node", withSlots(false, cl.delSlots)),
			sub("delslotsrange", "start-slot:integer end-slot:integer [start-slot:integer end-slot:integer ...]", "7.0.0", slots, change,
				nil, "Remove ranges of slots from a node", withSlots(true, cl.delSlots)),
			sub("failover", "options=[FORCE | TAKEOVER]", "3.0.0", "O(1)", change, nil, "Make a replica the master", cl.clusterFailover),
			sub("flushslots", "", "3.0.0", "O(1)", change, nil, "Remove all slots from a node", cl.clusterFlushSlots),
			sub("forget", "node-id:string", "3.0.0", "O(1)", change, nil,
				"Remove a node from the list of nodes", cl.clusterForget),
			inSlot(listKeysIn, sub("getkeysinslot", "slot:integer count", "3.0.0", "O(N) where N is the number of keys that are asked for",
				query, varies, "Return some keys of a slot", cl.clusterGetKeys)),
			sub("info", "", "3.0.0", "O(1)", query, varies, "Return the state of the cluster", cl.clusterInfo),
			sub("keyslot", "key:string", "3.0.0", "O(N) where N is the length of the key", query, nil,
				"Return the slot of a key", clusterKeyslot),
			sub("links", "", "7.0.0", nodes, query, varies, "List the connections between nodes", clusterLinks),
			sub("meet", "ip:string port:integer [cluster_bus_port:integer]", "3.0.0", "O(1)", change, nil,
				"Connect to another node", cl.clusterMeet),
			sub("myid", "", "3.0.0", "O(1)", query, nil, "Return the ID of the node", cl.clusterMyID),
			shardID,
			sub("nodes", "", "3.0.0", nodes, query, varies, "List the nodes in the format of the node's configuration file",
				cl.clusterNodes),
			sub("replicas", "node-id:string", "5.0.0", "O(1)", admin, varies, "List the replicas of a master", cl.clusterReplicas),
			replicate,
			sub("reset", "hard_soft=[HARD | SOFT]", "3.0.0", nodes, admin|command.NoScript, nil,
				"Reset a node", cl.clusterReset),
			sub("saveconfig", "", "3.0.0", "O(1)", change, nil, "Write the configuration file of the node", clusterSaveConfig),
			sub("set-config-epoch", "config-epoch:integer", "3.0.0", "O(1)", change, nil,
				"Set the configuration epoch of a new node", cl.clusterSetEpoch),
			sub("setslot", "slot:integer subcommand=<IMPORTING node-id:string | MIGRATING node-id:string | NODE node-id:string | STABLE> "+
				"[TIMEOUT milliseconds:integer]", "3.0.0", "O(1)", change, nil, "Assign a slot to a node, or mark it as migrating", cl.clusterSetSlot),
			sub("shards", "", "7.0.0", nodes, query, varies, "Return the slots and nodes of each shard", cl.clusterShards),
			slavesSub,
			cl.slotStatsCommand(),
			slotsSub,
			command.HelpSub("5.0.0", inClusterMode(session.Help)),
		)}}
}

// inClusterMode returns a handler that calls run in cluster mode, and replies with an error otherwise.
func inClusterMode(run session.Handler) session.Handler {
	return func(caller session.Caller, args [][]byte, out reply.Sink) {
		if !caller.Client().Options.Clustered {
			out.Error(errs.NoCluster)
			return
		}
		run(caller, args, out)
	}
}

// topologyAfterElection returns the topology to show to a client. During an election it first waits for the new leader, for at most
// readyTimeout. The wait matters because a client asks for the topology when its master has failed, and most clients give up after a few
// attempts.
//
// After a restart it also waits for the node to catch up, and caughtUp reports whether the node has done so. Until then the topology may be
// arbitrarily old, and may be missing masters.
func (cl *Cluster) topologyAfterElection(caller session.Caller) (_ topology.Map, caughtUp bool) {
	deadline := time.Now().Add(min(readyTimeout, cl.Node.Settings.RequestTimeout()))
	if !cl.Node.Ready.Load() {
		caller.HandOff()
		select {
		case <-cl.Node.Start.CaughtUp:
		case <-time.After(time.Until(deadline)):
		}
	}
	caughtUp = cl.Node.Ready.Load()
	m := cl.Node.ClusterMap()
	for i := range m.Groups {
		if g := &m.Groups[i]; !g.Slots.IsEmpty() && cl.Groups.Hosted(g.Number) != nil {
			caller.Client().Untimed(func() string {
				problem := caller.AwaitLeader(g.Number, time.Until(deadline))
				cl.awaitSuccessor(caller, g.Number, deadline)
				return problem
			})
		}
	}
	return cl.Leaders.Topology(), caughtUp
}

func (cl *Cluster) clusterSlots(caller session.Caller, _ [][]byte, out reply.Sink) {
	m, caughtUp := cl.topologyAfterElection(caller)
	if caughtUp {
		rediscluster.WriteSlots(out, m)
	} else {
		out.Error(errs.CatchingUp)
	}
}

func (cl *Cluster) clusterShards(caller session.Caller, _ [][]byte, out reply.Sink) {
	m, caughtUp := cl.topologyAfterElection(caller)
	if caughtUp {
		rediscluster.WriteShards(out, m)
	} else {
		out.Error(errs.CatchingUp)
	}
}

// clusterNodes replies even with an outdated map, because operators use it to inspect a node that does not become ready.
func (cl *Cluster) clusterNodes(caller session.Caller, _ [][]byte, out reply.Sink) {
	m, _ := cl.topologyAfterElection(caller)
	if cl.seesNewNode(caller) && len(m.Groups) == 1 {
		m.Groups[0].Slots = topology.Ranges(cl.tools.claimed())
	}
	cl.tools.list(m)
	caller.NoteNodes()
	out.Verbatim("txt", rediscluster.Nodes(m, time.Now()))
}

func (cl *Cluster) clusterInfo(_ session.Caller, _ [][]byte, out reply.Sink) {
	m := cl.Leaders.Topology()
	text := rediscluster.Info(m, cl.Leaders.ClusterStateOK(m))
	if cl.Node.Machine.Dialect().Cluster.MigrationInfo {
		text += cl.Jobs.Info()
	}
	out.Verbatim("txt", text)
}

func (cl *Cluster) clusterMyID(_ session.Caller, _ [][]byte, out reply.Sink) {
	out.Text(topology.Node{ID: cl.Node.ID}.Name())
}

// clusterMyShardID derives the ID from the Raft group behind the shard, so it stays the same when a replica takes its master's place.
func (cl *Cluster) clusterMyShardID(_ session.Caller, _ [][]byte, out reply.Sink) {
	out.Text(topology.Node{ID: cl.Node.ClusterID() + "/" + strconv.Itoa(cl.Leaders.OwnShardGroup())}.Name())
}

func clusterKeyslot(_ session.Caller, args [][]byte, out reply.Sink) {
	out.Int(int64(command.Slot(args[2])))
}

func clusterLinks(caller session.Caller, _ [][]byte, out reply.Sink) {
	rediscluster.WriteLinks(out, caller.ClusterLinks())
}

// clusterSaveConfig has nothing left to write: a membership change is on disk before it is acknowledged.
func clusterSaveConfig(_ session.Caller, _ [][]byte, out reply.Sink) { out.Status("OK") }

func (cl *Cluster) clusterReplicas(caller session.Caller, args [][]byte, out reply.Sink) {
	m, _ := cl.topologyAfterElection(caller)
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

// clusterFailureReports replies with 1 if this node considers the other node down, and with 0 otherwise. Nodes do not report failures to
// each other.
func (cl *Cluster) clusterFailureReports(_ session.Caller, args [][]byte, out reply.Sink) {
	_, n, ok := rediscluster.Find(cl.Leaders.Topology(), string(args[2]))
	switch {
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

func (cl *Cluster) clusterCountKeys(caller session.Caller, args [][]byte, out reply.Sink) {
	slot, ok := fsm.ParseInt(args[2])
	switch {
	case !ok:
		out.Error(errs.NotInteger)
	case slot < 0 || slot >= command.Slots:
		out.Error(errs.Slot)
	case !cl.covers(caller, int(slot)):
		out.Int(0)
	default:
		caller.Out().WriteReply(caller.RunAtSlot(int(slot), args))
	}
}

func (cl *Cluster) clusterGetKeys(caller session.Caller, args [][]byte, out reply.Sink) {
	slot, slotOK := fsm.ParseInt(args[2])
	count, countOK := fsm.ParseInt(args[3])
	switch {
	case !slotOK || !countOK:
		out.Error(errs.NotInteger)
	case slot < 0 || slot >= command.Slots || count < 0:
		out.Error(errs.SlotOrCount)
	case cl.isMoving(int(slot)) || !cl.covers(caller, int(slot)):
		out.Array(0)
	default:
		caller.HandOff() // a slot may have millions of keys
		caller.Out().WriteReply(caller.RunAtSlot(int(slot), args))
	}
}

// covers reports whether a slot belongs to the shard that the caller sees on this node (see router.Client.Scope). As in Redis, a node has
// no keys in the slots of other shards.
func (cl *Cluster) covers(caller session.Caller, slot int) bool {
	if !cl.Node.ClusterMap().IsSpread() {
		return true
	}
	scope := caller.Client().Scope(cl.Node.ClusterMap())
	return scope.Has(slot)
}

// inSlot sets a subcommand's InCopy hook, which calls writeReply on a node that stores the slot. The subcommand's first argument must be a
// slot.
func inSlot(writeReply func(m *fsm.Machine, u *acl.User, slot uint16, args [][]byte, out reply.Sink), spec *command.Spec) *command.Spec {
	spec.Hooks = session.Hooks{Affects: session.LaterWrites, InCopy: func(c *router.Client, g *groups.Copy, call *router.Call, out *output.Buffer) {
		n, _ := fsm.ParseInt(call.Args[2])
		slot := uint16(n) % command.Slots
		c.ReadSlot(g, c.ReadLevel(g.Leads()), int(slot), out, func() { writeReply(g.Machine, c.Rights.Rules, slot, call.Args, out) })
	}}
	return spec
}

func countKeysIn(m *fsm.Machine, _ *acl.User, slot uint16, _ [][]byte, out reply.Sink) {
	out.Int(int64(m.CountKeysInSlot(slot)))
}

// listKeysIn lists the keys that the user u may see. u is nil for the node itself.
func listKeysIn(m *fsm.Machine, u *acl.User, slot uint16, args [][]byte, out reply.Sink) {
	count, _ := fsm.ParseInt(args[3])
	limit := int(max(0, count))
	var keys []string
	if u == nil || u.SeesAllKeys() {
		keys = m.KeysInSlot(slot, limit)
	} else {
		budget := acl.Unlimited
		keys = slices.DeleteFunc(m.KeysInSlot(slot, math.MaxInt), func(key string) bool { return !u.Sees(0, []byte(key), 0, &budget) })
		keys = keys[:min(len(keys), limit)]
	}
	out.Array(len(keys))
	for _, key := range keys {
		out.Text(key)
	}
}

// clusterFailover makes this node the leader of its shard. FORCE and TAKEOVER make no difference, because no node can lead without the
// votes of a majority.
func (cl *Cluster) clusterFailover(caller session.Caller, args [][]byte, out reply.Sink) {
	switch {
	case len(args) > 3:
		out.Error(errs.SubcommandArgs("CLUSTER", args[1]))
	case len(args) == 3 && !command.IsWord(args[2], "FORCE") && !command.IsWord(args[2], "TAKEOVER"):
		out.Error(errs.Syntax)
	case cl.Node.ClusterMap().IsSpread():
		okOrError(out, cl.awaitGoal(caller, changeTimeout, cl.takeOverShard()))
	case cl.Node.Leads():
		out.Error(errs.FailoverMaster)
	default:
		problem := caller.Client().Untimed(func() string { return cl.takeLeadership(caller) })
		if problem != "" {
			out.Error(problem)
			return
		}
		out.Status("OK")
	}
}

// takeLeadership asks the leader to transfer its leadership to this node, and waits until this node leads. It returns an error text
// if that fails.
func (cl *Cluster) takeLeadership(caller session.Caller) string {
	if problem := caller.AwaitCluster(); problem != "" {
		return problem
	}
	c := cl.Node.Cluster()
	timeout := cl.Node.Settings.RequestTimeout()
	if caller.AwaitLeader(core.RootGroup, timeout) != "" {
		return errs.FailoverNoLeader
	}
	if st := c.Status(core.RootGroup); st.LeaderID != st.NodeID {
		err := c.RequestTransfer(caller.Client().Begin(), core.RootGroup, st.Term, st.NodeID)
		caller.Client().Deadline.End()
		if err != nil {
			return errs.FailoverFailed + errs.OneLine(err.Error())
		}
	}
	if caller.AwaitLeader(core.RootGroup, timeout) != "" || !c.Leads(core.RootGroup) {
		return errs.FailoverFailed + "this node has not won the election; try again"
	}
	return ""
}

// ClusterOnlyCommands returns the commands that exist only in cluster mode; see commands.Table.Unlisted.
func ClusterOnlyCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "asking", Summary: "Allow the next command on a slot that is being imported", Since: "3.0.0", Group: "cluster",
			Complexity: "O(1)", Flags: command.Fast, Categories: command.CatConnection, Handler: session.Handler(askingCommand)},
	}
}

// askingCommand has no effect on the next command, since a slot moves as a whole.
func askingCommand(_ session.Caller, _ [][]byte, out reply.Sink) { out.Status("OK") }

// awaitSuccessor waits while a group has an interim leader, which is about to pass the leadership on (see controller.Interim). It gives up
// at deadline.
func (cl *Cluster) awaitSuccessor(caller session.Caller, number int, deadline time.Time) {
	for time.Now().Before(deadline) && !cl.Node.Stopping.Load() {
		changed := cl.Groups.MapChanged()
		m := cl.Node.ClusterMap()
		status := cl.Node.Cluster().Status(number)
		if g := m.Group(number); g == nil || !controller.Interim(m, g, status.LeaderID, status.Term) {
			return
		}
		caller.HandOff()
		select {
		case <-changed:
		case <-time.After(goalPause):
		}
	}
}
