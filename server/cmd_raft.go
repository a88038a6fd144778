package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// raftCommands returns the commands that administer the cluster. Redis does not have them.
func raftCommands() []*command.Spec {
	const look = command.NoScript | command.Loading | command.Stale
	const change = command.NoScript | command.Admin
	return []*command.Spec{{Name: "raft", Summary: "A container for commands that administer the cluster",
		Group: "server", Complexity: "Depends on subcommand.", Flags: command.Own, Sub: slices.Concat([]*command.Spec{
			{Name: "status", Summary: "Return the state of this node and its group", Complexity: "O(1)",
				Flags: look, Tips: []string{"nondeterministic_output"}, Handler: handler(raftStatus)},
			{Name: "members", Summary: "List the nodes of the group", Complexity: "O(N) where N is the number of nodes",
				Flags: look, Tips: []string{"nondeterministic_output"}, Handler: handler(raftMembers)},
			{Name: "ready", Summary: "Return OK if this node can serve clients: it has caught up, and reaches a leader with a majority",
				Complexity: "O(1)", Flags: look | command.NoAuth, Level: fsm.LevelFailover, Handler: handler(raftReady)},
			{Name: "safetostop", Summary: "Return OK if this node can be stopped now without any group losing its majority",
				Complexity: "O(N) where N is the number of groups", Flags: look | command.NoAuth | command.NoMulti,
				Level: fsm.LevelSafeguards, Handler: handler(raftSafeToStop)},
			{Name: "add", Usage: "id host:port", Summary: "Add a node with this ID, and its address for other nodes",
				Complexity: "O(1)", Flags: change, Handler: handler(raftAdd)},
			{Name: "remove", Usage: "node", Summary: "Remove a node permanently; node is its address or its ID", Complexity: "O(1)", Flags: change,
				Handler: handler(raftRemove)},
			{Name: "promote", Usage: "node", Summary: "Make a node a voter", Complexity: "O(1)", Flags: change,
				Handler: handler(raftPromote)},
			{Name: "demote", Usage: "node", Summary: "Make a voter a node without a vote", Complexity: "O(1)", Flags: change,
				Handler: handler(raftDemote)},
			{Name: "transfer", Usage: "[node]", Summary: "Transfer leadership to a node, or to the most up-to-date one",
				Complexity: "O(1)", Flags: change, Handler: handler(raftTransfer)},
			{Name: "snapshot", Summary: "Take a snapshot on this node and wait for it",
				Complexity: "O(N) where N is the total number of keys in all databases", Flags: change, Handler: handler(saveCommand)},
			{Name: "backup", Usage: "<BEGIN | NEXT>", Summary: "Begin a backup and return its size, or return its next bytes",
				Complexity: "O(N) where N is the total number of keys in all databases", Flags: change | command.NoMulti,
				Level: fsm.LevelMigration, Handler: handler(raftBackup)},
			{Name: "digest", Summary: "Record a digest of the data on all nodes, at the same index, and return that of this node",
				Complexity: "O(N) where N is the total number of keys in all databases", Flags: command.NoScript | command.Admin,
				Handler: handler(raftDigest)},
			{Name: "consistency", Usage: "[level]", Summary: "Get or set the consistency level for reads of this connection",
				Complexity: "O(1)", Flags: look, Handler: handler(raftConsistency)},
		}, raftGroupCommands(), []*command.Spec{command.HelpSub("", handler(helpCommand))})}}
}

func raftAdd(s *session, args [][]byte, out reply.Sink) {
	s.administer(out, func(ctx context.Context, c core.Cluster) error {
		return c.AddMember(ctx, core.RootGroup, string(args[2]), string(args[3]))
	})
}

func raftRemove(s *session, args [][]byte, out reply.Sink) {
	s.administerMember(out, string(args[2]), func(c core.Cluster, ctx context.Context, group int, id string) error {
		if c.Leads(group) {
			s.worker.Load().HandOff() // CheckRemove asks other nodes
			if err := s.srv.CheckRemove(id); err != nil {
				return err
			}
		}
		return c.RemoveMember(ctx, group, id)
	})
}

func raftPromote(s *session, args [][]byte, out reply.Sink) {
	s.administerMember(out, string(args[2]), core.Cluster.Promote)
}

func raftDemote(s *session, args [][]byte, out reply.Sink) {
	s.administerMember(out, string(args[2]), core.Cluster.Demote)
}

func raftTransfer(s *session, args [][]byte, out reply.Sink) {
	to := ""
	if len(args) > 2 {
		to = string(args[2])
	}
	s.administerMember(out, to, core.Cluster.TransferLeadership)
}

// administerMember is administer for a change that concerns one member. node is the member's ID, or one of its addresses.
func (s *session) administerMember(out reply.Sink, node string, change func(core.Cluster, context.Context, int, string) error) {
	if s.srv.node.Leads() { // any other node refuses the change, and may not know the newest members
		id, text := s.srv.findMember(node)
		if text != "" {
			out.Error(text)
			return
		}
		node = id
	}
	s.administer(out, func(ctx context.Context, c core.Cluster) error { return change(c, ctx, core.RootGroup, node) })
}

// findMember returns the ID of a member, or an error text. node is the member's address for clients, its address for other nodes, or its
// ID. A word without a colon counts as an ID, and is not checked.
func (s *Server) findMember(node string) (id, text string) {
	var ids, names []string
	for _, m := range s.node.Cluster().Members(core.RootGroup) {
		client := s.node.ClientAddr(m.ID)
		switch {
		case node == m.ID || !strings.Contains(node, ":"):
			return node, ""
		case node == m.Addr || node == client:
			ids = append(ids, m.ID)
		}
		names = append(names, cmp.Or(client, m.Addr))
	}
	switch len(ids) {
	case 0:
		return "", errs.NoSuchMember + strings.Join(names, ", ")
	case 1:
		return ids[0], ""
	}
	return "", errs.SeveralMembers + strings.Join(ids, ", ")
}

// raftDigest makes every node record the digest of its data at the index of the same entry. INFO raft on each node then shows
// whether the nodes agree.
//
// In a spread cluster each group records its own. The reply is that of group 0, followed by an array for each data group: its number, the
// index and the digest.
func raftDigest(s *session, _ [][]byte, out reply.Sink) {
	answer, text := s.proposeItem(fsm.TakeDigest())
	if text != "" {
		out.Error(text)
		return
	}
	elements, m := output.ElementsOf(answer), s.srv.node.ClusterMap()
	if len(m.Groups) == 1 || elements == nil {
		s.out.WriteRaw(answer)
		return
	}
	for i := 1; i < len(m.Groups); i++ {
		number := m.Groups[i].Number
		answer, _, err := s.srv.groups.ProposeTo(s.client.Begin(), number, fsm.TakeDigest())
		if s.client.Deadline.End(); err != nil {
			out.Error("ERR " + err.Error())
			return
		}
		elements = append(elements, fmt.Appendf(nil, "*3\r\n:%d\r\n%s", number, answer[output.ReplyHead(answer):]))
	}
	out.Array(len(elements))
	s.out.WriteRaw(bytes.Join(elements, nil))
}

func raftConsistency(s *session, args [][]byte, out reply.Sink) {
	if len(args) == 2 {
		out.Text(s.client.ReadLevel(s.srv.node.Leads()).String())
		return
	}
	if strings.EqualFold(string(args[2]), "default") {
		s.client.Options.Level, s.client.Options.Led = consistency.Level{}, false
		out.Status("OK")
		return
	}
	l, err := consistency.Parse(string(args[2]))
	if err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	s.client.Options.Level = l
	out.Status("OK")
}

// readyTimeout is how long RAFT READY waits for a leader: longer than an election.
const readyTimeout = time.Second

// raftReady returns OK if a linearizable read would succeed now. It needs no authentication: health checks have no password.
func raftReady(s *session, _ [][]byte, out reply.Sink) {
	c := s.srv.node.Cluster()
	switch {
	case c == nil:
		out.Error(errs.NotJoined)
		return
	case c.Removed(core.RootGroup):
		out.Error(errs.Removed)
		return
	case !s.srv.node.Ready.Load(), !s.srv.groups.Controller.Load().CaughtUp():
		out.Error(errs.CatchingUp)
		return
	}
	err := c.WaitLinearizable(s.client.Deadline.Begin(min(readyTimeout, s.srv.node.Settings.RequestTimeout())), core.RootGroup, false)
	s.client.Deadline.End()
	if text := errs.ReadError(err); text != "" {
		out.Error(text)
		return
	}
	if err := s.srv.checkSourceLoaded(); err != nil {
		out.Error("LOADING " + err.Error())
		return
	}
	out.Status("OK")
}

// raftSafeToStop needs no authentication, like RAFT READY. Only a client that has authenticated gets the names of nodes.
func raftSafeToStop(s *session, _ [][]byte, out reply.Sink) {
	okOrError(out, s.client.Untimed(func() string {
		s.worker.Load().HandOff()
		err := s.srv.CheckSafeToStop()
		var brief interface{ Summary() string }
		switch {
		case err == nil:
			return ""
		case errors.As(err, &brief) && !s.isAuthenticated():
			return "ERR " + brief.Summary()
		}
		return "ERR " + oneLine(err.Error())
	}))
}

func raftStatus(s *session, _ [][]byte, out reply.Sink) {
	fields := raftFields()
	v := s.view()
	out.Map(len(fields))
	for _, f := range fields {
		out.Text(strings.TrimPrefix(f.name, "raft_"))
		out.Text(f.value(v))
	}
}

// membersTimeout is how long RAFT MEMBERS waits for nodes that do not answer.
const membersTimeout = 500 * time.Millisecond

func raftMembers(s *session, _ [][]byte, out reply.Sink) {
	c := s.srv.node.Cluster()
	if c == nil {
		out.Error(errs.NotJoined)
		return
	}
	ctx, cancel := context.WithTimeout(s.client.Begin(), membersTimeout)
	c.AskMembers(ctx, core.RootGroup)
	cancel()
	s.client.Deadline.End()
	members := c.Members(core.RootGroup)
	out.Array(len(members))
	for _, m := range members {
		out.Map(10)
		out.Text("id")
		out.Text(m.ID)
		out.Text("addr")
		out.Text(m.Addr)
		out.Text("client_addr")
		out.Text(s.srv.node.ClientAddr(m.ID))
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

// lagOf returns by how many entries a member is behind the most advanced member; -1 if that is unknown.
//
// Members report at different times, so lag compares Ahead and not Applied. For a member that is down, Ahead is out of date. Its lag
// follows from the index that it reported last.
func lagOf(m core.Member, all []core.Member) int64 {
	if !m.Known {
		return -1
	}
	newest, ahead := m.Applied, m.Ahead
	for _, other := range all {
		if other.Known && !other.Down {
			newest, ahead = max(newest, other.Applied), max(ahead, other.Ahead)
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
	last, applied, heard := int64(-1), int64(-1), int64(-1)
	if m.Known {
		last, applied, heard = int64(m.Last), int64(m.Applied), m.Contact.Milliseconds()
	}
	out.Text("last_index")
	out.Int(last)
	out.Text("applied")
	out.Int(applied)
	out.Text("heard_ms_ago")
	out.Int(heard)
}
