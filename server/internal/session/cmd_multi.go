package session

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
)

// MultiCommands declares the commands of transactions.
func MultiCommands() []*command.Spec {
	const flags = command.NoScript | command.Loading | command.Stale
	const fastFlags = flags | command.Fast | command.AllowBusy
	const unqueuedFlags = fastFlags | command.RunInMulti
	return []*command.Spec{
		{Name: "multi", Summary: "Begin a transaction", Since: "1.2.0", Group: "transactions", Complexity: "O(1)",
			Flags: unqueuedFlags, Handler: handler(multiCommand), Hooks: Hooks{joins: multiJoins}},
		{Name: "exec", Summary: "Execute the commands of a transaction, unless a watched key has changed", Since: "1.2.0",
			Group: "transactions", Complexity: "Depends on commands in the transaction",
			Flags:   flags | command.SkipSlowlog | command.RunInMulti | command.RunQueue,
			Handler: handler(execCommand), Hooks: Hooks{joins: execJoins}},
		{Name: "discard", Summary: "Discard the commands of a transaction", Since: "2.0.0", Group: "transactions",
			Complexity: "O(N), when N is the number of queued commands", Flags: unqueuedFlags, Handler: handler(discardCommand)},
		{Name: "watch", Usage: "key [key ...]", Summary: "Watch keys: the next transaction is executed only if they have not changed",
			Since: "2.2.0", Group: "transactions", Complexity: "O(1) for every key.", Flags: unqueuedFlags,
			Keys: command.KeyRange(1, -1, 1, command.RO), Handler: handler(watchCommand), Hooks: Hooks{InCopy: router.WatchKeys}},
		{Name: "unwatch", Summary: "Forget all watched keys", Since: "2.2.0", Group: "transactions", Complexity: "O(1)",
			Flags: fastFlags, Handler: handler(unwatchCommand)},
	}
}

func multiCommand(s *session, _ [][]byte, out reply.Sink) {
	if s.multi.open {
		out.Error(errs.NestedMulti)
		return
	}
	s.beginMulti()
	out.Status("OK")
}

// multiJoins is the Hooks.joins of MULTI. It begins the transaction without running the pending request, so that the transaction can join
// that request. The reply to MULTI is queued after the request's replies.
func multiJoins(s *session, e *commands.Info, args [][]byte) bool {
	if s.multi.open || s.batch.request.Last() == nil || !s.batch.mixed || !s.mixes(s.caching.remembers()) {
		return false
	}
	s.beginMulti()
	s.status.command.Store(e)
	s.recorder.countCall(e, args, 0)
	s.addReply(output.OK())
	return true
}

// execJoins is the Hooks.joins of EXEC. It adds the transaction to the pending request if the transaction has only commands on data and no
// keys are watched.
func execJoins(s *session, e *commands.Info, args [][]byte) bool {
	if !s.multi.open || s.multi.broken || s.multi.reportsUse || s.client.Watches() || !s.mixes(s.caching.remembers()) {
		return false
	}
	s.authorizeAll(&s.multi)
	call := s.dataCall(&s.multi, e, args)
	if len(call.Queue) < len(s.multi.queue) {
		return false
	}
	s.endMulti()
	s.client.CountObstacles(&call)
	s.addCall(&call)
	return true
}

func execCommand(s *session, args [][]byte, out reply.Sink) {
	if !s.multi.open {
		out.Error(errs.ExecWithout)
		return
	}
	t := s.endMulti()
	if t.broken {
		s.client.Unwatch()
		out.Error(errs.ExecAbort)
		return
	}
	for _, q := range t.queue {
		if s.host.rules[q.Index].hooks.AbortsExec != "" {
			s.client.Unwatch()
			out.Error(errs.ExecRefused(s.host.rules[q.Index].hooks.AbortsExec))
			return
		}
	}
	if problem := t.tokenRefusal(); problem != "" {
		s.client.Unwatch()
		out.Error(errs.ExecRefused(problem))
		return
	}
	s.executeMulti(&t, args)
	s.dropStrayMessages(&t)
	s.caching.next = false // even if a CLIENT CACHING in the transaction set it
}

func discardCommand(s *session, _ [][]byte, out reply.Sink) {
	if !s.multi.open {
		out.Error(errs.DiscardWithout)
		return
	}
	s.endMulti()
	s.client.Unwatch()
	out.Status("OK")
}

// watchCommand records the current state of the keys, so it waits for whatever a read would wait for. At any consistency level it also
// waits for the connection's own writes, which would otherwise count as changes by other clients.
func watchCommand(s *session, args [][]byte, out reply.Sink) {
	if s.multi.open {
		out.Error(errs.WatchInside)
		return
	}
	if problem := s.client.Watch(s.status.command.Load(), s.db, args); problem != "" {
		out.Error(problem)
		return
	}
	out.Status("OK")
}

func unwatchCommand(s *session, _ [][]byte, out reply.Sink) {
	s.client.Unwatch()
	out.Status("OK")
}
