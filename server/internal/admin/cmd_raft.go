package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/health"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/session"
)

// RaftName is the name of the RAFT command, which rename-command must not change.
const RaftName = "raft"

// Raft implements RAFT, which administers members, groups and backups.
type Raft struct {
	Node    *core.Node
	Groups  *groups.Set
	Leaders *leaders.View
	Health  *health.Checker
	Members *Members
	Backups core.Backups // nil means that BACKUP is refused

	salvaging atomic.Bool // SALVAGE is running
}

// Commands returns the commands that administer the cluster. Redis does not have them. statusHandler and snapshotHandler implement RAFT
// STATUS and RAFT SNAPSHOT, which do the same as INFO raft and SAVE. extraSubcommands are the subcommands that other packages declare.
func (rf *Raft) Commands(statusHandler, snapshotHandler session.Handler, extraSubcommands ...*command.Spec) []*command.Spec {
	const query = command.NoScript | command.Loading | command.Stale
	const change = command.NoScript | command.Admin
	return []*command.Spec{{Name: RaftName, Summary: "A container for commands that administer the cluster",
		Group: "server", Complexity: "Depends on subcommand.", Flags: command.Own, Sub: slices.Concat([]*command.Spec{
			{Name: "status", Summary: "Return the state of this node and its group", Complexity: "O(1)",
				Flags: query, Tips: []string{"nondeterministic_output"}, Handler: statusHandler},
			{Name: "members", Summary: "List the nodes of the group", Complexity: "O(N) where N is the number of nodes",
				Flags: query, Tips: []string{"nondeterministic_output"}, Handler: session.Handler(rf.raftMembers)},
			{Name: "ready", Summary: "Return OK if this node can serve clients: it has caught up and can reach a leader that has a " +
				"majority",
				Complexity: "O(1)", Flags: query | command.NoAuth, Level: fsm.LevelFailover, Handler: session.Handler(rf.raftReady)},
			{Name: "safetostop", Summary: "Return OK if this node can be stopped now without any group losing its majority",
				Complexity: "O(N) where N is the number of groups", Flags: query | command.NoAuth | command.NoMulti,
				Level: fsm.LevelSafeguards, Handler: session.Handler(rf.raftSafeToStop)},
			{Name: "add", Usage: "id host:port", Summary: "Add a node, given its ID and the address that other nodes connect to",
				Complexity: "O(1)", Flags: change, Handler: rf.changeMembers(addMember)},
			{Name: "remove", Usage: "node", Summary: "Remove a node permanently, given its address or its ID", Complexity: "O(1)",
				Flags: change, Handler: rf.changeMembers(removeMember)},
			{Name: "promote", Usage: "node", Summary: "Make a node a voter", Complexity: "O(1)", Flags: change,
				Handler: rf.changeMembers(promoteMember)},
			{Name: "demote", Usage: "node", Summary: "Make a voter a non-voting member", Complexity: "O(1)", Flags: change,
				Handler: rf.changeMembers(demoteMember)},
			{Name: "transfer", Usage: "[node]", Summary: "Transfer leadership to a node, or to the most up-to-date one",
				Complexity: "O(1)", Flags: change, Handler: rf.changeMembers(transferLeadership)},
			{Name: "snapshot", Summary: "Take a snapshot on this node and wait for it to finish",
				Complexity: "O(N) where N is the total number of keys in all databases", Flags: change, Handler: snapshotHandler},
			{Name: "backup", Usage: "<BEGIN | NEXT>", Summary: "Start a backup and return its size, or return its next chunk",
				Complexity: "O(N) where N is the total number of keys in all databases", Flags: change | command.NoMulti,
				Level: fsm.LevelMigration, Handler: session.Handler(rf.raftBackup)},
			{Name: "digest", Summary: "Compute a digest of the data on all nodes at the same log index, and return this node's digest",
				Complexity: "O(N) where N is the total number of keys in all databases", Flags: command.NoScript | command.Admin,
				Handler: session.Handler(rf.raftDigest)},
			session.OnceCommand(),
			{Name: "consistency", Usage: "[level]", Summary: "Get or set the consistency level for this connection's reads",
				Complexity: "O(1)", Flags: query, Handler: session.Handler(rf.raftConsistency)},
		}, rf.raftGroupCommands(), extraSubcommands, []*command.Spec{command.HelpSub("", session.Handler(session.Help))})}}
}

// changeMembers returns the handler of a subcommand that changes the members or the leader.
func (rf *Raft) changeMembers(verb memberVerb) session.Handler {
	return func(caller session.Caller, args [][]byte, out reply.Sink) {
		if rf.Node.Cluster() == nil {
			out.Error(errs.NotJoined)
			return
		}
		request := memberRequest{verb: verb}
		if len(args) > 2 {
			request.node = string(args[2])
		}
		if len(args) > 3 {
			request.addr = string(args[3])
		}
		const waits = 3 // one timeout each for finding a leader, for its answer, and for this node to see the change
		okOrError(out, caller.Client().Untimed(func() string {
			caller.HandOff()
			defer caller.Client().Deadline.End()
			timeout := min(rf.Node.Settings.RequestTimeout(), math.MaxInt64/waits)
			return rf.Members.change(caller.Client().Deadline.Begin(waits*timeout), request)
		}))
	}
}

// raftDigest makes every node record a digest of its data at the same log index. INFO raft on each node then shows whether the nodes agree.
//
// In a sharded cluster each group records its own digest. The reply consists of the elements of group 0's reply, followed by an array for
// each data group: its number, the index and the digest.
func (rf *Raft) raftDigest(caller session.Caller, _ [][]byte, out reply.Sink) {
	answer, problem := caller.ProposeItem(fsm.TakeDigest())
	if problem != "" {
		out.Error(problem)
		return
	}
	elements := output.ElementsOf(answer)
	m := rf.Node.ClusterMap()
	if len(m.Groups) == 1 || elements == nil {
		caller.Out().WriteRaw(answer)
		return
	}
	for i := 1; i < len(m.Groups); i++ {
		number := m.Groups[i].Number
		answer, _, err := rf.Groups.ProposeTo(caller.Client().Begin(), number, fsm.TakeDigest())
		caller.Client().Deadline.End()
		if err != nil {
			out.Error("ERR " + err.Error())
			return
		}
		elements = append(elements, fmt.Appendf(nil, "*3\r\n:%d\r\n%s", number, answer[output.ReplyHead(answer):]))
	}
	out.Array(len(elements))
	caller.Out().WriteRaw(bytes.Join(elements, nil))
}

func (rf *Raft) raftConsistency(caller session.Caller, args [][]byte, out reply.Sink) {
	if len(args) == 2 {
		out.Text(caller.Client().ReadLevel(rf.Node.Leads()).String())
		return
	}
	if strings.EqualFold(string(args[2]), "default") {
		caller.Client().Options.Level = consistency.Level{}
		caller.Client().Options.Led = false
		out.Status("OK")
		return
	}
	l, err := consistency.Parse(string(args[2]))
	if err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	caller.Client().Options.Level = l
	out.Status("OK")
}

// readyTimeout is how long RAFT READY waits for a leader: longer than an election.
const readyTimeout = time.Second

// raftReady returns OK if a linearizable read would succeed now. It needs no authentication: health checks have no password.
func (rf *Raft) raftReady(caller session.Caller, _ [][]byte, out reply.Sink) {
	c := rf.Node.Cluster()
	switch {
	case c == nil:
		out.Error(rf.Node.Start.Explain(errs.NotJoined))
		return
	case c.Removed(core.RootGroup):
		out.Error(errs.Removed)
		return
	case !rf.Node.Ready.Load(), !rf.Groups.Controller.Load().CaughtUp():
		out.Error(rf.Node.Start.Explain(errs.CatchingUp))
		return
	}
	timeout := min(readyTimeout, rf.Node.Settings.RequestTimeout())
	err := c.WaitLinearizable(caller.Client().Deadline.Begin(timeout), core.RootGroup, false)
	caller.Client().Deadline.End()
	if problem := errs.ReadError(err); problem != "" {
		out.Error(problem)
		return
	}
	if err := rf.Health.CheckSourceLoaded(); err != nil {
		out.Error("LOADING " + err.Error())
		return
	}
	out.Status("OK")
}

// raftSafeToStop needs no authentication, like RAFT READY. Its error names nodes only if the client has authenticated.
func (rf *Raft) raftSafeToStop(caller session.Caller, _ [][]byte, out reply.Sink) {
	okOrError(out, caller.Client().Untimed(func() string {
		caller.HandOff()
		err := rf.Health.CheckSafeToStop()
		var brief interface{ Summary() string }
		switch {
		case err == nil:
			return ""
		case errors.As(err, &brief) && !caller.IsAuthenticated():
			return "ERR " + brief.Summary()
		}
		return "ERR " + errs.OneLine(err.Error())
	}))
}

// membersTimeout is how long RAFT MEMBERS waits for nodes that do not answer.
const membersTimeout = 500 * time.Millisecond

func (rf *Raft) raftMembers(caller session.Caller, _ [][]byte, out reply.Sink) {
	c := rf.Node.Cluster()
	if c == nil {
		out.Error(errs.NotJoined)
		return
	}
	ctx, cancel := context.WithTimeout(caller.Client().Begin(), membersTimeout)
	c.AskMembers(ctx, core.RootGroup)
	cancel()
	caller.Client().Deadline.End()
	members := c.Members(core.RootGroup)
	out.Array(len(members))
	for _, m := range members {
		out.Map(10)
		out.Text("id")
		out.Text(m.ID)
		out.Text("addr")
		out.Text(m.Addr)
		out.Text("client_addr")
		out.Text(rf.Node.ClientAddr(m.ID))
		out.Text("voter")
		out.Bool(m.Voter)
		out.Text("leader")
		out.Bool(m.Leader)
		writeProgress(out, m)
		out.Text("down")
		out.Bool(m.Down)
		out.Text("lag")
		out.Int(lagOf(m, members))
	}
}

// lagOf returns how many entries a member is behind the most advanced member, or -1 if that is unknown.
//
// Members report at different times, so their Applied indexes are not comparable. lagOf compares Ahead instead, which is relative to this
// node's index at the time of the report. For a member that is down, Ahead is out of date, so the lag is derived from the index that the
// member last reported.
func lagOf(m core.Member, all []core.Member) int64 {
	if !m.Known {
		return -1
	}
	newest, ahead := m.Applied, m.Ahead
	for _, other := range all {
		if other.Known && !other.Down {
			newest = max(newest, other.Applied)
			ahead = max(ahead, other.Ahead)
		}
	}
	if m.Down {
		return int64(newest - m.Applied)
	}
	return ahead - m.Ahead
}

// writeProgress writes what this node knows about a member's progress, as three pairs of a name and a number.
// -1 means unknown.
func writeProgress(out reply.Sink, m core.Member) {
	last := int64(-1)
	applied := int64(-1)
	heard := int64(-1)
	if m.Known {
		last = int64(m.Last)
		applied = int64(m.Applied)
		heard = m.Contact.Milliseconds()
	}
	out.Text("last_index")
	out.Int(last)
	out.Text("applied")
	out.Int(applied)
	out.Text("heard_ms_ago")
	out.Int(heard)
}
