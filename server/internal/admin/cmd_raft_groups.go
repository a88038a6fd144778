package admin

import (
	"cmp"
	"context"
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
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/mover"
	"github.com/redraftdb/redraft/server/placement"
)

// raftGroupCommands returns the subcommands of RAFT that show and change the cluster map. They work on any node. Those that change the map
// reply once the plan is in the map. The controllers carry the plan out afterwards.
func (rf *Raft) raftGroupCommands() []*command.Spec {
	const query = command.NoScript | command.Loading | command.Stale
	const change = command.NoScript | command.Admin | command.NoMulti
	const perGroup = "O(N) where N is the number of groups"
	varies := []string{"nondeterministic_output"}
	specs := []*command.Spec{
		{Name: "spread", Summary: "Shard the cluster into one group per node, or rebalance its slots",
			Flags: change, Handler: session.Handler(rf.raftSpread)},
		{Name: "gather", Summary: "Move all slots back to group 0, and drop the other groups", Flags: change,
			Handler: session.Handler(rf.raftGather)},
		{Name: "groups", Summary: "List the groups with their slots and members", Flags: query, Tips: varies,
			Handler: session.Handler(rf.raftGroups)},
		{Name: "move", Usage: "slots TO target", Summary: "Move slots such as 0-99,200 to a group, or to the home group of a node",
			Flags: change, Handler: session.Handler(rf.raftMove)},
		{Name: "moves", Summary: "Return the planned moves, their progress on this node, and the last failure",
			Flags: query, Tips: varies, Handler: session.Handler(rf.raftMoves)},
		{Name: "cancelmove", Usage: "[slots]", Summary: "Cancel the planned moves of the given slots, or of all slots",
			Flags: change, Handler: session.Handler(rf.raftCancelMove)},
		{Name: "drain", Usage: "node", Summary: "Make a node hand over its slots and leave all data groups",
			Flags: change, Handler: session.Handler(rf.raftDrain)},
		{Name: "undrain", Usage: "node", Summary: "Undo a drain, so that the node can host groups again", Flags: change,
			Handler: session.Handler(rf.raftUndrain)},
	}
	for _, spec := range specs {
		spec.Level = fsm.LevelGroups
		spec.Complexity = perGroup
	}
	specs = append(specs, &command.Spec{Name: "checkspread", Summary: "Return the error that RAFT SPREAD would return, or OK, and change nothing",
		Complexity: "O(N) where N is the number of compaction rules", Level: fsm.LevelGroups, Flags: change,
		Handler: session.Handler(rf.raftCheckSpread)})
	return append(specs, rf.raftSalvageCommands()...)
}

// replan changes the cluster map, and replies OK once this node has applied the change. The plan function receives the current map, and
// returns the steps or an error text. If the map changes in the meantime, plan is called again.
func (rf *Raft) replan(caller session.Caller, out reply.Sink, plan func(m *clustermap.Map) ([]clustermap.Step, string)) {
	okOrError(out, rf.tryReplan(caller, plan))
}

// replanAttempts is how many times replan tries to change a map that others are changing too.
const replanAttempts = 100

func (rf *Raft) tryReplan(caller session.Caller, plan func(m *clustermap.Map) ([]clustermap.Step, string)) (problem string) {
	for range replanAttempts {
		if problem := awaitCurrentMap(caller); problem != "" {
			return problem
		}
		m := rf.Node.ClusterMap()
		if m.IsRestoring() {
			return errs.Restoring
		}
		steps, refusal := plan(m)
		if len(steps) == 0 {
			return refusal
		}
		steps = placement.Request(m, steps...)
		var answer []byte
		answer, problem = caller.ProposeItem(fsm.ChangeMap(clustermap.Change{IfEpoch: new(m.Epoch), Steps: steps}))
		if problem != "" {
			return problem
		}
		if answer[0] != '-' {
			awaitCurrentMap(caller) // the change was made, even if this fails
			return ""
		}
		problem = output.FirstLine(answer)
		if problem != "ERR "+clustermap.ErrEpoch.Error() {
			break
		}
	}
	return problem
}

// awaitCurrentMap waits until this node has started, and knows the newest cluster map. It returns an error text if that fails.
func awaitCurrentMap(caller session.Caller) string {
	return caller.Client().Untimed(caller.AwaitReadIndex)
}

func (rf *Raft) raftSpread(caller session.Caller, _ [][]byte, out reply.Sink) {
	rf.replan(caller, out, rf.planSpread)
}

func (rf *Raft) raftCheckSpread(caller session.Caller, _ [][]byte, out reply.Sink) {
	rf.replan(caller, out, func(m *clustermap.Map) ([]clustermap.Step, string) {
		_, problem := rf.planSpread(m)
		return nil, problem
	})
}

func (rf *Raft) planSpread(*clustermap.Map) (steps []clustermap.Step, problem string) {
	if err := rf.Groups.Controller.Load().CheckSpread(); err != nil {
		return nil, "ERR " + err.Error()
	}
	return []clustermap.Step{{SetMode: new(clustermap.Spread)}, {SetBalancing: new(true)}}, ""
}

func (rf *Raft) raftGather(caller session.Caller, _ [][]byte, out reply.Sink) {
	rf.replan(caller, out, func(m *clustermap.Map) ([]clustermap.Step, string) {
		switch {
		case rf.Node.Machine.AutoBalance():
			return nil, errs.GatherAuto
		case !m.IsSpread():
			return nil, ""
		}
		return []clustermap.Step{{SetMode: new(clustermap.Gathering)}, {SetBalancing: new(false)}}, ""
	})
}

// parseSlots parses a comma-separated list of slots and slot ranges, in any order. It returns an error text if an element is empty or
// invalid.
func parseSlots(arg []byte) (set slots.Set, problem string) {
	for slotRange := range strings.SplitSeq(string(arg), ",") {
		parsed, err := slots.Parse(slotRange)
		if err != nil || parsed.IsEmpty() {
			return slots.Set{}, fmt.Sprintf("ERR invalid slots %.20q: want slots from 0 to %d, such as 0-99,200", slotRange, slots.Count-1)
		}
		set = set.Union(parsed)
	}
	return set, ""
}

// refuseUnlessSpread returns an error text if the cluster is not sharded, or is gathering its slots back into group 0.
func refuseUnlessSpread(m *clustermap.Map) string {
	switch m.Mode {
	case clustermap.Single:
		return errs.NotSpread
	case clustermap.Gathering:
		return errs.Gathering
	}
	return ""
}

func (rf *Raft) raftMove(caller session.Caller, args [][]byte, out reply.Sink) {
	set, problem := parseSlots(args[2])
	if !strings.EqualFold(string(args[3]), "to") {
		problem = errs.Syntax
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	rf.replan(caller, out, func(m *clustermap.Map) ([]clustermap.Step, string) {
		if problem := refuseUnlessSpread(m); problem != "" {
			return nil, problem
		}
		g, problem := rf.findTarget(m, string(args[4]))
		if problem != "" {
			return nil, problem
		}
		return []clustermap.Step{{PlanMove: &clustermap.PlanMove{Slots: set, To: g.Number}}}, ""
	})
}

// findTarget returns a group that can take slots, or an error text. target is the group's number, or names its home node.
func (rf *Raft) findTarget(m *clustermap.Map, target string) (g *clustermap.Group, problem string) {
	if number, err := strconv.Atoi(target); err == nil {
		g = m.Group(number)
		if g == nil {
			return nil, "ERR " + clustermap.ErrNoGroup.Error() + "; RAFT GROUPS lists them"
		}
	} else {
		id, problem := rf.findNode(target)
		if problem != "" {
			return nil, problem
		}
		g = m.HomeGroup(id)
		if g == nil {
			return nil, errs.NoHomeGroup
		}
	}
	if g.Number == core.RootGroup || m.Role(g.Home).Draining || !placement.CanTake(m, g.Number) {
		return nil, errs.CannotTake
	}
	return g, ""
}

// findNode is like findMember, but also returns an error text for an ID that no member has.
func (rf *Raft) findNode(node string) (id, problem string) {
	id, problem = findMember(rf.Node, node)
	if problem != "" {
		return "", problem
	}
	var names []string
	for _, m := range rf.Node.Cluster().Members(core.RootGroup) {
		if m.ID == id {
			return id, ""
		}
		names = append(names, rf.Node.NodeName(m.ID))
	}
	return "", errs.NoSuchMember + strings.Join(names, ", ")
}

func (rf *Raft) raftCancelMove(caller session.Caller, args [][]byte, out reply.Sink) {
	set, problem := slots.All(), ""
	if len(args) > 2 {
		set, problem = parseSlots(args[2])
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	rf.replan(caller, out, func(m *clustermap.Map) ([]clustermap.Step, string) {
		if problem := refuseUnlessSpread(m); problem != "" {
			return nil, problem
		}
		return []clustermap.Step{{CancelMove: &clustermap.CancelMove{Slots: set}}, {SetBalancing: new(false)}}, ""
	})
}

func (rf *Raft) raftDrain(caller session.Caller, args [][]byte, out reply.Sink) {
	rf.setDraining(caller, out, string(args[2]), true)
}

func (rf *Raft) raftUndrain(caller session.Caller, args [][]byte, out reply.Sink) {
	rf.setDraining(caller, out, string(args[2]), false)
}

func (rf *Raft) setDraining(caller session.Caller, out reply.Sink, node string, draining bool) {
	rf.replan(caller, out, func(m *clustermap.Map) ([]clustermap.Step, string) {
		if problem := refuseUnlessSpread(m); problem != "" {
			return nil, problem
		}
		id, problem := rf.findNode(node)
		if problem != "" {
			return nil, problem
		}
		isOtherHome := func(n core.Member) bool { return n.ID != id && m.HomeGroup(n.ID) != nil && !m.Role(n.ID).Draining }
		if draining && !slices.ContainsFunc(rf.Node.Cluster().Members(core.RootGroup), isOtherHome) {
			return nil, errs.DrainLast
		}
		role := m.Role(id)
		role.Draining = draining
		return []clustermap.Step{{SetRole: &role}}, ""
	})
}

func (rf *Raft) raftGroups(caller session.Caller, _ [][]byte, out reply.Sink) {
	c := rf.Node.Cluster()
	if c == nil {
		out.Error(errs.NotJoined)
		return
	}
	caller.AwaitState()
	waiting := map[int]string{}
	for _, w := range rf.planWaits(caller) {
		waiting[w.Group] = w.Text
	}
	m := rf.Node.ClusterMap()
	out.Array(len(m.Groups))
	for _, g := range m.Groups {
		if g.Number == core.RootGroup { // the map does not store group 0's members or status
			status := c.Status(core.RootGroup)
			g.Status = clustermap.Status{Term: status.Term, Leader: status.LeaderID, Bytes: rf.Node.Machine.Used()}
			for _, n := range c.Members(core.RootGroup) {
				g.Members = append(g.Members, n.ID)
				if n.Voter {
					g.Status.Voters = append(g.Status.Voters, n.ID)
				}
			}
		} else if rf.Leaders.IsLost(&g) {
			g.Status.Leader = ""
		} else if c.Status(core.RootGroup).LeaderID == "" { // without a leader in group 0, the status in the map is stale
			g.Status.Leader, _ = rf.Leaders.LeaderID(&g)
		}
		rf.writeGroup(out, &g, waiting[g.Number])
	}
}

// waitsTimeout is how long planWaits waits for nodes that do not answer.
const waitsTimeout = 100 * time.Millisecond

// planWaits returns what the unfinished work in the cluster map is waiting for. If there is such work, a follower first finds out which
// nodes are down.
func (rf *Raft) planWaits(caller session.Caller) []placement.Wait {
	ctl := rf.Groups.Controller.Load()
	if ctl == nil || (len(ctl.Waits()) == 0 && rf.Node.ClusterMap().Moving().IsEmpty()) {
		return nil
	}
	rf.Leaders.AskMembers() // runs in the background with a longer timeout, which is needed to detect a node that hangs
	ctx, cancel := context.WithCancel(caller.Client().Begin())
	defer caller.Client().Deadline.End()
	defer cancel()
	defer time.AfterFunc(waitsTimeout, cancel).Stop() // unlike a deadline, this does not make a slow node count as down
	rf.Node.Cluster().AskMembers(ctx, core.RootGroup)
	return ctl.Waits()
}

// writeGroup writes an element of the reply to RAFT GROUPS. The fields "applied" and "keys" are -1 unless this node has a copy of the group
// that has caught up.
func (rf *Raft) writeGroup(out reply.Sink, g *clustermap.Group, waiting string) {
	applied, keys := int64(-1), int64(-1)
	if hosted := rf.Groups.Hosted(g.Number); hosted != nil {
		applied = int64(rf.Node.Cluster().Status(g.Number).Applied)
		keys = int64(groups.KeysOf(hosted.Machine.Stats().Databases))
	}
	out.Map(13)
	writeNumberField(out, "group", int64(g.Number))
	writeTextField(out, "slots", g.Slots.String())
	writeTextField(out, "incoming", g.Incoming.String())
	writeTextField(out, "home", rf.Node.NodeName(g.Home))
	writeTextField(out, "leader", rf.Node.NodeName(g.Status.Leader))
	writeNumberField(out, "term", int64(g.Status.Term))
	writeNodesField(out, rf.Node, "members", g.Members)
	writeNodesField(out, rf.Node, "voters", g.Status.Voters)
	writeNodesField(out, rf.Node, "leaving", g.Leaving)
	writeNumberField(out, "bytes", g.Status.Bytes)
	writeNumberField(out, "applied", applied)
	writeNumberField(out, "keys", keys)
	writeTextField(out, "waiting", waiting)
}

// A plannedMove holds the slots that are planned to move from one group to another.
type plannedMove struct {
	from, to int
	slots    slots.Set
}

func plannedMoves(m *clustermap.Map) (moves []plannedMove) {
	for i := range m.Groups {
		to := &m.Groups[i]
		for j := 0; j < len(m.Groups) && !to.Incoming.IsEmpty(); j++ {
			if set := m.Groups[j].Slots.Intersect(to.Incoming); !set.IsEmpty() {
				moves = append(moves, plannedMove{from: m.Groups[j].Number, to: to.Number, slots: set})
			}
		}
	}
	return moves
}

func (rf *Raft) raftMoves(caller session.Caller, _ [][]byte, out reply.Sink) {
	if rf.Node.Cluster() == nil {
		out.Error(errs.NotJoined)
		return
	}
	caller.AwaitState()
	waits := rf.planWaits(caller)
	m := rf.Node.ClusterMap()
	var draining []string
	for _, role := range m.Roles {
		if role.Draining {
			draining = append(draining, role.Node)
		}
	}
	out.Map(9)
	writeTextField(out, "mode", cmp.Or(string(m.Mode), "single"))
	writeNumberField(out, "epoch", int64(m.Epoch))
	out.Text("balancing")
	out.Bool(m.Balancing)
	writeNodesField(out, rf.Node, "draining", draining)
	moves := plannedMoves(m)
	out.Text("moves")
	out.Array(len(moves))
	for _, move := range moves {
		rf.writeMove(out, move)
	}
	writeTextField(out, "failed_slots", m.Failure.Slots.String())
	writeTextField(out, "failure", placement.LastFailure(m).Reason)
	out.Text("abandoned")
	out.Array(len(m.Unsalvaged()))
	for _, number := range m.Unsalvaged() {
		out.Int(int64(number))
	}
	out.Text("waiting")
	out.Array(len(waits))
	for _, w := range waits {
		out.Text(w.Text)
	}
}

// writeMove writes a planned move. Only the source group's leader knows the step, the slots of the current attempt, and the problem.
func (rf *Raft) writeMove(out reply.Sink, move plannedMove) {
	var p mover.Progress
	if driver := rf.Groups.Controller.Load().Mover(move.from); driver != nil {
		p = driver.Progress()
	}
	if p.Attempt != 0 && p.To != move.to {
		p = mover.Progress{}
	}
	out.Map(6)
	writeNumberField(out, "from", int64(move.from))
	writeNumberField(out, "to", int64(move.to))
	writeTextField(out, "slots", move.slots.String())
	writeTextField(out, "step", string(p.Step))
	writeTextField(out, "attempt_slots", p.Slots.String())
	writeTextField(out, "problem", p.Problem)
}
