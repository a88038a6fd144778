package server

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
)

func multiCommands() []*command.Spec {
	const flags = command.NoScript | command.Loading | command.Stale
	const brief = flags | command.Fast | command.AllowBusy
	const now = brief | command.RunInMulti
	return []*command.Spec{
		{Name: "multi", Summary: "Begin a transaction", Since: "1.2.0", Group: "transactions", Complexity: "O(1)",
			Flags: now, Handler: handler(multiCommand)},
		{Name: "exec", Summary: "Execute the commands of a transaction, unless a watched key has changed", Since: "1.2.0",
			Group: "transactions", Complexity: "Depends on commands in the transaction", Flags: flags | command.SkipSlowlog | command.RunInMulti | command.RunQueue,
			Handler: handler(execCommand)},
		{Name: "discard", Summary: "Discard the commands of a transaction", Since: "2.0.0", Group: "transactions",
			Complexity: "O(N), when N is the number of queued commands", Flags: now, Handler: handler(discardCommand)},
		{Name: "watch", Usage: "key [key ...]", Summary: "Watch keys: the next transaction is executed only if they have not changed", Since: "2.2.0",
			Group: "transactions", Complexity: "O(1) for every key.", Flags: now,
			Keys: command.KeyRange(1, -1, 1, command.RO), Handler: handler(watchCommand)},
		{Name: "unwatch", Summary: "Forget all watched keys", Since: "2.2.0", Group: "transactions", Complexity: "O(1)",
			Flags: brief, Handler: handler(unwatchCommand)},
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

func execCommand(s *session, _ [][]byte, out reply.Sink) {
	if !s.multi.open {
		out.Error(errs.ExecWithout)
		return
	}
	t := s.endMulti()
	if t.broken {
		s.unwatch()
		out.Error(errs.ExecAbort)
		return
	}
	for _, q := range t.queue {
		if s.srv.rules[q.Index].hooks.abortsExec != "" {
			s.unwatch()
			out.Error(errs.ExecRefused(s.srv.rules[q.Index].hooks.abortsExec))
			return
		}
	}
	s.executeMulti(&t)
	s.caching = false // also if a CLIENT CACHING in the transaction has set it
}

func discardCommand(s *session, _ [][]byte, out reply.Sink) {
	if !s.multi.open {
		out.Error(errs.DiscardWithout)
		return
	}
	s.endMulti()
	s.unwatch()
	out.Status("OK")
}

// watchCommand records the present state of the keys, so it waits for what a read would wait for. At any consistency level it
// also waits for the connection's own writes, which would otherwise count as changes by other clients.
func watchCommand(s *session, args [][]byte, out reply.Sink) {
	if s.multi.open {
		out.Error(errs.WatchInside)
		return
	}
	if text := s.untimed(func() string { return s.watchKeys(args) }); text != "" {
		out.Error(text)
		return
	}
	out.Status("OK")
}

func (s *session) awaitWatch() string {
	if s.srv.node.Cluster() == nil {
		return ""
	}
	if text := s.awaitLevel(); text != "" {
		return text
	}
	return s.awaitOwnWrites()
}

// awaitOwnWrites waits until this node has applied the session's own writes.
func (s *session) awaitOwnWrites() string { return s.awaitOwnWritesIn(s.group) }

func (s *session) awaitOwnWritesIn(g *groups.Copy) string {
	last := s.lastWriteIn(g.Number)
	if !last.behind {
		return ""
	}
	changed := g.NextLeaderChange()
	err := s.srv.node.Cluster().WaitApplied(s.beginRequest(), g.Number, last.index)
	s.endRequest(changed, errs.OutcomeOf(err))
	if err != nil {
		return errs.ReadWait
	}
	last.behind = false
	return ""
}

func unwatchCommand(s *session, _ [][]byte, out reply.Sink) {
	s.unwatch()
	out.Status("OK")
}
