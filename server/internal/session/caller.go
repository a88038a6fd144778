package session

import (
	"cmp"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/topology"
)

// A Caller is the client that sent a command, as a Handler sees it. It is valid only on the Handler's goroutine, until the Handler returns.
// Methods that wait return the error text for the client, or an empty string.
type Caller struct{ s *session }

// A Resource is something that a command leaves open for later commands of the same client.
type Resource interface {
	// Release is called when the Resource is replaced, at RESET, or when the session ends.
	Release()
}

// Client returns the caller's settings, rights and deadline. The router.Client also runs commands on data.
func (c Caller) Client() *router.Client { return c.s.client }

// Out returns the buffer underlying the Handler's reply.Sink. The buffer also accepts encoded replies.
func (c Caller) Out() *output.Buffer { return c.s.out }

// Command returns the command that is running.
func (c Caller) Command() *commands.Info { return c.s.status.command.Load() }

// DB returns the selected database.
func (c Caller) DB() int { return c.s.db }

// InExec reports whether the command is part of a transaction.
func (c Caller) InExec() bool { return c.s.batch.inExec }

// IsAuthenticated reports whether the caller may use commands that require authentication.
func (c Caller) IsAuthenticated() bool { return c.s.auth.isAuthenticated() }

// AtPlainPort reports whether the caller is connected to plain-port.
func (c Caller) AtPlainPort() bool { return c.s.conn.Plain }

// Mode returns the mode that INFO and HELLO show.
func (c Caller) Mode() string {
	if c.s.client.Options.Clustered {
		return "cluster"
	}
	return "standalone"
}

// NoteInfo records that the caller has sent INFO without arguments; see LooksLikeCLI.
func (c Caller) NoteInfo() { c.s.status.sentInfo = true }

// LooksLikeCLI reports whether the caller behaves like redis-cli --cluster: it has sent INFO, and has set neither a client name nor a
// library name.
func (c Caller) LooksLikeCLI() bool {
	p := c.s.status.profile()
	return c.s.status.sentInfo && p.name == "" && p.libName == ""
}

// NoteNodes records that the caller has sent CLUSTER NODES; see Host.DisconnectSoon.
func (c Caller) NoteNodes() { c.s.status.listsNodes.Store(true) }

// Resource returns what SetResource has set, or nil.
func (c Caller) Resource() Resource { return c.s.life.resource }

// SetResource releases the caller's Resource, and replaces it with r, which may be nil.
func (c Caller) SetResource(r Resource) { c.s.life.setResource(r) }

// InputEnded reads ahead without waiting, and reports whether it has reached the end of the caller's input.
func (c Caller) InputEnded() bool { return c.s.conn.RESP.ReadAhead() }

// HangUp sends the pending replies and closes the connection immediately. The command gets no reply.
func (c Caller) HangUp() { c.s.hangUp() }

// CloseSilently closes the connection after the command, which gets no reply.
func (c Caller) CloseSilently() { c.s.replyMode.silent, c.s.life.closing = true, true }

// HandOver ends the session after the command, and makes the Host keep connections for the next server. The next server, which replaces
// this one in the same process after CLUSTER MEET, sends the reply.
func (c Caller) HandOver() {
	c.s.host.keeper.wanted.Store(true)
	c.s.life.meets = true
	c.s.life.closing = true
}

// HandOff lets another worker of the event loop serve the other clients. A Handler calls it before it does anything slow. That is not
// necessary before a wait on the Client's Deadline, which hands off by itself.
func (c Caller) HandOff() { c.s.turnLock.handOff() }

// AwaitCluster waits until the node is ready, and checks the caller against the cluster's users. A Handler that may run before the node is
// ready must call it before waiting for the cluster.
func (c Caller) AwaitCluster() string { return c.s.auth.awaitCluster() }

// AwaitState waits until the replicated state is as up to date as the caller's reads require. It gives up after core.StateTimeout,
// and then returns false.
func (c Caller) AwaitState() (isCurrent bool) { return c.s.waiter.awaitState() }

// AwaitLeader waits until this node leads the group with the given number, or hears from that group's leader. It gives up after limit.
func (c Caller) AwaitLeader(number int, limit time.Duration) string {
	return c.s.waiter.awaitLeader(number, limit)
}

// AwaitOwnWrites waits until this node has applied the caller's writes in group 0.
func (c Caller) AwaitOwnWrites() string { return c.s.client.AwaitOwnWrites(c.s.host.groups.Root) }

// AwaitReadIndex waits until this node has applied everything that the leader had applied at the time of the call. Otherwise a command
// could be rejected on the basis of outdated state.
func (c Caller) AwaitReadIndex() string {
	s := c.s
	if problem := s.auth.awaitCluster(); problem != "" {
		return problem
	}
	return s.client.AwaitLevel(s.host.groups.Root, consistency.Level{Kind: consistency.Linearizable}, s.node.Settings.RequestTimeout())
}

// ProposeItem proposes an internal log item to group 0, and returns the item's reply or an error text.
func (c Caller) ProposeItem(item []byte) (reply []byte, problem string) {
	s := c.s
	if problem := s.client.Untimed(s.auth.awaitCluster); problem != "" {
		return nil, problem
	}
	result := &s.client.Propose(s.host.groups.Root, item)[0]
	if result.Failure != "" {
		return nil, string(result.Failure)
	}
	return result.Reply, ""
}

// SetReplicated changes replicated parameters, and waits until this node has applied the change.
func (c Caller) SetReplicated(settings ...fsm.Setting) string {
	answer, problem := c.ProposeItem(fsm.SetParameters(settings...))
	problem = cmp.Or(problem, output.ErrorText(answer))
	if problem == "" {
		_ = c.AwaitOwnWrites() // so that this node's other clients see the change; it is committed even if this fails
	}
	return problem
}

// ChangeUsers proposes an item that changes users. If the session's own user no longer exists afterwards, the session ends
// after the reply. ChangeUsers reports whether the reply is a success.
func (c Caller) ChangeUsers(item []byte, out reply.Sink) (ok bool) {
	s := c.s
	s.auth.changesUsers.Store(true)
	defer s.auth.changesUsers.Store(false)
	answer, problem := c.ProposeItem(item)
	if problem == "" {
		_ = s.client.AwaitOwnWrites(s.host.groups.Root) // if this fails, Host.AccessChanged acts when the change is applied
	}
	u := s.node.Machine.Access().Users.Named(s.client.Rights.User)
	s.life.closing = s.life.closing || u == nil || u.Generation() != s.client.Rights.Generation
	s.reviewStreams() // AccessChanged skipped this session
	if problem != "" {
		out.Error(problem)
		return false
	}
	s.out.WriteRaw(answer)
	if len(answer) > 0 && answer[0] == '-' {
		s.out.Errors++
		return false
	}
	return true
}

// RunAtSlot runs the current command's router.Task (Hooks.InCopy) in the group that owns slot, and returns the reply.
func (c Caller) RunAtSlot(slot int, args [][]byte) []byte {
	s := c.s
	if s.node.Cluster() == nil && s.node.ClusterMap().IsSpread() {
		return resp.AppendError(nil, s.node.Start.Explain(errs.Loading))
	}
	if problem := s.client.Untimed(s.auth.awaitCluster); problem != "" {
		return resp.AppendError(nil, problem)
	}
	return s.client.RunTask(s.status.command.Load(), s.db, slot, args)
}

// ClusterLinks returns the connections to the other nodes in cluster mode. Outside cluster mode there are none, as in Redis.
func (c Caller) ClusterLinks() []topology.Link {
	s := c.s
	if cluster := s.node.Cluster(); cluster != nil && s.client.Options.Clustered {
		return cluster.Links()
	}
	return nil
}
