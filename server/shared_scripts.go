package server

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file makes a spread cluster seem to have one script cache: that of group 0, which every node has. A data group caches only the
// scripts that it has run.
//
//   - Before EVAL runs in a data group, its script is added to group 0, unless it is there already.
//   - EVALSHA runs as EVAL, with the source from group 0, if the data group does not have the script.

// prepareScript returns the command to run in a group in place of one that runs a script. Usually that is the same command. If certain is
// set, it contains the source even if the group has the script now. ACL rules and statistics apply to the client's command.
func (s *session) prepareScript(g *groups.Copy, e *commands.Info, args [][]byte, certain bool) (*commands.Info, [][]byte) {
	switch {
	case g.Number == core.RootGroup:
	case e.Spec.Script == command.BySource:
		s.keepInRoot(e, args[1])
	case e.Spec.Script == command.ByDigest && (certain || !g.HasScript(args[1])):
		if source, ok := s.sourceOf(g, args[1]); ok {
			args = fsm.WithSource(e.Spec, args, source)
			spec, _ := s.srv.node.Commands.Specs.Lookup(args)
			e = s.srv.node.Commands.Of(spec)
		}
	}
	return e, args
}

// sourceOf returns the source of a script for a data group. The script may just have been loaded through another node, so sourceOf asks the
// leader of group 0 before it gives up.
func (s *session) sourceOf(g *groups.Copy, digest []byte) (source string, ok bool) {
	own, root := g.Machine.FindScript(digest), s.srv.node.Machine.FindScript(digest)
	if own.Found && own.Flushes >= root.Flushes {
		return own.Source, true
	}
	if (!root.Found || root.Flushes < own.Flushes) && s.srv.node.Cluster().Status(core.RootGroup).LeaderID != "" {
		s.untimed(s.awaitReadIndex)
		root = s.srv.node.Machine.FindScript(digest)
	}
	return root.Source, root.Found && root.Flushes >= own.Flushes
}

// keepInRoot adds a script to the cache of group 0, unless that has it. It tries once, and ignores errors, so that data groups work while
// group 0 has no leader.
func (s *session) keepInRoot(e *commands.Info, source []byte) {
	root := s.srv.groups.Root
	if root.Machine.FindScript(fsm.ScriptDigest(source)).Found || e.Spec.IsRead() && !s.proposesUnfinished() {
		return
	}
	s.untimed(func() string {
		changed, ctx := root.NextLeaderChange(), s.beginRequest()
		a := root.Submit(ctx, s.srv.groups.OwnFrame(core.RootGroup, [][]byte{fsm.KeepScript(source)}), output.New(2, nil))
		if a.Outcome == forward.Applied {
			_ = s.srv.node.Cluster().WaitApplied(ctx, core.RootGroup, a.Index) // otherwise the next EVAL adds the script again
		}
		s.endRequest(changed, a.Outcome)
		return ""
	})
}

// prepareDigests calls prepareScript for the digests among a batch of writes. They were prepared for another group if their slot has
// moved.
func (s *session) prepareDigests(b *groupBatch) {
	for _, c := range b.commands {
		if c.Spec.Script != command.ByDigest {
			continue
		}
		if e, args := s.prepareScript(b.local, c.Info, c.args, false); e != c.Info {
			c.item = s.scriptItem(e, args)
		}
	}
}

// prepareMulti returns the transaction to run in the group of the session, after it has called prepareScript for the scripts. A client
// cannot repeat a part of a transaction. So one that writes contains the source of each script once, whatever the group has cached.
func (s *session) prepareMulti(t *transaction) *transaction {
	if s.group.Number == core.RootGroup || !slices.ContainsFunc(t.queue, func(q queued) bool { return q.Route == commands.AsScript }) {
		return t
	}
	prepared, writes, sent := *t, t.writes(), map[string]bool{}
	prepared.queue = slices.Clone(t.queue)
	for i := range prepared.queue {
		q := &prepared.queue[i]
		if q.Route != commands.AsScript || q.refused != "" || sent[string(q.args[1])] {
			continue
		}
		if q.Spec.Script == command.ByDigest && writes {
			sent[string(q.args[1])] = true
		}
		q.Info, q.args = s.prepareScript(s.group, q.Info, q.args, writes)
	}
	return &prepared
}
