package router

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// A scriptCache makes a sharded cluster appear to have a single script cache: the cache of group 0, which is on every node. A data group
// caches only the scripts that it has run.
//
//   - Before EVAL runs in a data group, its script is added to group 0, unless it is already there.
//   - EVALSHA runs as EVAL, with the source from group 0, if the data group does not have the script.
type scriptCache struct {
	client *Client
	copy   *groups.Copy // the copy in which the script runs
}

// prepare returns the call to run, which is usually call itself. If withSource is set, the result contains the source even if the group
// currently has the script. ACL rules and statistics apply to the client's original command.
func (s scriptCache) prepare(call *Call, withSource bool) *Call {
	c, g := s.client, s.copy
	switch {
	case g.Number == core.RootGroup:
	case call.Spec.Script == command.BySource:
		if !call.Spec.IsRead() || c.proposesUnfinished(g) {
			s.keepInRoot(call.Args[1])
		}
	case call.Spec.Script == command.ByDigest && (withSource || !g.HasScript(call.Args[1])):
		if source, ok := s.sourceOf(call.Args[1]); ok {
			return c.asEval(call, source)
		}
	}
	return call
}

// asEval returns the call that runs the script of an EVALSHA or EVALSHA_RO by its source.
func (c *Client) asEval(call *Call, source string) *Call {
	args := fsm.WithSource(call.Spec, call.Args, source)
	spec, _ := c.node.Commands.Specs.Lookup(args)
	return &Call{Info: c.node.Commands.Of(spec), Args: args, DB: call.DB, Remember: call.Remember, arrival: call.arrival}
}

// queuedScripts has, by digest, the position of the first command of a transaction that brings a script. A later EVALSHA must find that
// script in any group, although no cache has it yet.
type queuedScripts map[string]int

func findQueuedScripts(queue []Call) queuedScripts {
	if !slices.ContainsFunc(queue, func(q Call) bool { return q.Spec.Script == command.ByDigest }) {
		return nil
	}
	scripts := queuedScripts{}
	for i, q := range slices.Backward(queue) {
		if q.Spec.Script == command.BySource {
			scripts[string(fsm.ScriptDigest(q.Args[1]))] = i
		}
	}
	return scripts
}

// take returns the position of the command that has the script for the EVALSHA at a position, and forgets the script. ok is false if the
// command is another one, or if no earlier command has its script.
func (s queuedScripts) take(q *Call, position int) (from int, ok bool) {
	if q.Spec.Script != command.ByDigest {
		return 0, false
	}
	digest := strings.ToLower(string(q.Args[1]))
	from, ok = s[digest]
	if !ok || from > position {
		return 0, false
	}
	delete(s, digest)
	return from, true
}

// sourceOf returns the source of a script for a data group. The script may just have been loaded through another node, so sourceOf asks the
// leader of group 0 before it gives up.
func (s scriptCache) sourceOf(digest []byte) (source string, ok bool) {
	c, g := s.client, s.copy
	inGroup := g.Machine.FindScript(digest)
	inRoot := c.node.Machine.FindScript(digest)
	if inGroup.Found && inGroup.Flushes >= inRoot.Flushes {
		return inGroup.Source, true
	}
	if (!inRoot.Found || inRoot.Flushes < inGroup.Flushes) && c.router.groups.Root.KnowsLeader() {
		// A member may have added the script for an earlier call of this request.
		c.since = c.router.groups.Now()
		_ = c.awaitRead(c.router.groups.Root, consistency.Level{Kind: consistency.Linearizable}) // on error, use the local cache
		inRoot = c.node.Machine.FindScript(digest)
	}
	return inRoot.Source, inRoot.Found && inRoot.Flushes >= inGroup.Flushes
}

// keepInRoot adds a script to the cache of group 0, unless it is already there. It tries once, and ignores errors, so that data groups work
// while group 0 has no leader.
func (s scriptCache) keepInRoot(source []byte) {
	c := s.client
	if root := c.router.groups.Root; !root.Machine.FindScript(fsm.ScriptDigest(source)).Found {
		c.TryPropose(root, fsm.KeepScript(source))
		_ = c.Untimed(func() string { return c.AwaitOwnWrites(root) }) // otherwise the next EVAL adds the script again
	}
}

// replicate replicates the source of an EVAL that ran as a read, so that EVALSHA finds the script on all nodes.
func (s scriptCache) replicate(read *fsm.Call) {
	c, g := s.client, s.copy
	if read.Unfinished && !read.Abandoned && read.Spec.Script == command.BySource {
		c.proposeUnfinished(g, fsm.KeepScript(read.Args[1]))
	}
}
