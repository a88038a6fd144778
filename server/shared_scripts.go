package server

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/forward"
)

// This file makes a spread cluster seem to have one script cache: that of group 0, which every node has. A data group caches only the
// scripts that it has run.
//
//   - Before EVAL runs in a data group, its script is added to group 0, unless it is there already.
//   - EVALSHA runs as EVAL, with the source from group 0, if the data group does not have the script.

// prepareScript returns the command to run in a group in place of one that runs a script. Usually that is the same command. If certain is
// set, it contains the source even if the group has the script now. ACL rules and statistics apply to the client's command.
func (s *session) prepareScript(g *group, e *commandInfo, args [][]byte, certain bool) (*commandInfo, [][]byte) {
	switch {
	case g.number == rootGroup:
	case e.spec.Script == command.BySource:
		s.keepInRoot(e, args[1])
	case e.spec.Script == command.ByDigest && (certain || !g.hasScript(args[1])):
		if source, ok := s.sourceOf(g, args[1]); ok {
			args = fsm.WithSource(e.spec, args, source)
			spec, _ := s.srv.commands.table.Lookup(args)
			e = s.srv.commands.bySpec[spec]
		}
	}
	return e, args
}

// isPrepared reports whether prepareScript has nothing to do for a command.
func (g *group) isPrepared(e *commandInfo, args [][]byte) bool {
	switch {
	case g.number == rootGroup:
	case e.spec.Script == command.BySource:
		return g.srv.machine.FindScript(fsm.ScriptDigest(args[1])).Found
	case e.spec.Script == command.ByDigest:
		return g.hasScript(args[1])
	}
	return true
}

// hasScript reports whether a data group has a script that SCRIPT FLUSH has not removed, as far as this node knows.
func (g *group) hasScript(digest []byte) bool {
	c := g.machine.FindScript(digest)
	return c.Found && c.Flushes == g.srv.machine.ScriptFlushes()
}

// sourceOf returns the source of a script for a data group. The script may just have been loaded through another node, so sourceOf asks the
// leader of group 0 before it gives up.
func (s *session) sourceOf(g *group, digest []byte) (source string, ok bool) {
	own, root := g.machine.FindScript(digest), s.srv.machine.FindScript(digest)
	if own.Found && own.Flushes >= root.Flushes {
		return own.Source, true
	}
	if (!root.Found || root.Flushes < own.Flushes) && s.srv.cluster().Status(rootGroup).LeaderID != "" {
		s.untimed(s.awaitReadIndex)
		root = s.srv.machine.FindScript(digest)
	}
	return root.Source, root.Found && root.Flushes >= own.Flushes
}

// keepInRoot adds a script to the cache of group 0, unless that has it. It tries once, and ignores errors, so that data groups work while
// group 0 has no leader.
func (s *session) keepInRoot(e *commandInfo, source []byte) {
	root := s.srv.root
	if root.machine.FindScript(fsm.ScriptDigest(source)).Found || e.spec.IsRead() && !s.proposesUnfinished() {
		return
	}
	s.untimed(func() string {
		changed, ctx := root.nextLeaderChange(), s.beginRequest()
		a := root.submit(ctx, s.srv.ownFrame(rootGroup, [][]byte{fsm.KeepScript(source)}), newOutput(2, nil))
		if a.Outcome == forward.Applied {
			_ = s.srv.cluster().WaitApplied(ctx, rootGroup, a.Index) // otherwise the next EVAL adds the script again
		}
		s.endRequest(changed, a.Outcome)
		return ""
	})
}

// prepareDigests calls prepareScript for the digests among a batch of writes. They were prepared for another group if their slot has
// moved.
func (s *session) prepareDigests(b *groupBatch) {
	for _, c := range b.commands {
		if c.spec.Script != command.ByDigest {
			continue
		}
		if e, args := s.prepareScript(b.local, c.commandInfo, c.args, false); e != c.commandInfo {
			c.item = s.scriptItem(e, args)
		}
	}
}

// prepareMulti returns the transaction to run in the group of the session, after it has called prepareScript for the scripts. A client
// cannot repeat a part of a transaction. So one that writes contains the source of each script once, whatever the group has cached.
func (s *session) prepareMulti(t *transaction) *transaction {
	if s.group.number == rootGroup || !slices.ContainsFunc(t.queue, func(q queued) bool { return q.route == asScript }) {
		return t
	}
	prepared, writes, sent := *t, t.writes(), map[string]bool{}
	prepared.queue = slices.Clone(t.queue)
	for i := range prepared.queue {
		q := &prepared.queue[i]
		if q.route != asScript || q.refused != "" || sent[string(q.args[1])] {
			continue
		}
		if q.spec.Script == command.ByDigest && writes {
			sent[string(q.args[1])] = true
		}
		q.commandInfo, q.args = s.prepareScript(s.group, q.commandInfo, q.args, writes)
	}
	return &prepared
}
