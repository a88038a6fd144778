package router

import (
	"math/rand/v2"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// On the leader, a script that may write runs as a read first: most scripts that find nothing to do end there, and need no entry. At its
// first write the read is abandoned without any effect, and the script goes through the log.

// placeScript decides whether a script is proposed at once (logged), or tried as a read (stays).
func (c *Client) placeScript(g *groups.Copy, call *Call, behindWrite bool) traits {
	if !call.has(writes) || !g.TakesWrites() {
		return stays
	}
	proposes := false
	switch hint := c.node.Machine.HintScript(call.Spec, call.Args); {
	case hint.ReadsOnly:
	case !g.Leads(), g.OverMemory(): // the item records that memory is short
		proposes = true
	case g.TooFewReplicas(): // a script without flags is refused only if it writes
		proposes = hint.Declared
	case !g.DisksFull():
		proposes = behindWrite || c.node.ScriptWrites.Writes(hint.Name)
	}
	if proposes {
		return logged
	}
	return stays
}

// readScript is the Task that runs a script as a read. If the script tries to write, it writes no reply and marks the call as logged.
func readScript(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	script := c.prepareScript(g, call, false)
	hint, leads := c.node.Machine.HintScript(script.Spec, script.Args), g.Leads()
	level := c.ReadLevel(leads)
	if !hint.ReadsOnly && leads { // the read takes the place of a write
		level = consistency.Level{Kind: max(level.Kind, consistency.Linearizable)}
	}
	if text := c.awaitRead(g, level); text != "" {
		out.Error(text)
		return
	}
	running := c.node.Scripts.Begin(script.Spec.Script == command.ByFunction, false, script.Args)
	reads := []fsm.Call{{Interrupted: c.node.Interrupted(running)}}
	c.setRead(&reads[0], script, out)
	g.Machine.Read(g.ClockLag(), rand.Uint64(), reads)
	c.node.Scripts.End(running)
	switch read := &reads[0]; {
	case running.Killed() && (read.Abandoned || read.Refused): // it has not noticed that, and would run again
		out.Error(errs.ScriptKilled)
	case read.Refused:
		out.RefuseSlot()
	case read.Abandoned:
		call.traits |= logged
	default:
		c.replicateScript(g, read)
	}
	if !hint.ReadsOnly {
		c.node.ScriptWrites.Record(hint.Name, call.has(logged))
	}
}

// replicateScript replicates the source of an EVAL that ran as a read, so that EVALSHA finds it on all nodes.
func (c *Client) replicateScript(g *groups.Copy, read *fsm.Call) {
	if read.Unfinished && !read.Abandoned && read.Spec.Script == command.BySource {
		c.proposeUnfinished(g, fsm.KeepScript(read.Args[1]))
	}
}

// scriptItem returns the item of a command that runs a script.
func (c *Client) scriptItem(g *groups.Copy, call *Call) []byte {
	script := c.prepareScript(g, call, false)
	return fsm.ForScript(c.Rights.User, c.itemHeader(script).Append(make([]byte, 0, call.size), script.Args))
}

// scriptSeesShard reports whether a call runs a script whose commands on all keys may cover only its group. A member does not know the
// mode of a relayed client.
func (c *Client) scriptSeesShard(call *Call) bool {
	return c.Options.Clustered && call.Spec.Script != 0 && c.node.ClusterMap().IsSpread()
}

// prepareScript makes a spread cluster seem to have one script cache: that of group 0, which every node has. A data group caches only the
// scripts that it has run.
//
//   - Before EVAL runs in a data group, its script is added to group 0, unless it is there already.
//   - EVALSHA runs as EVAL, with the source from group 0, if the data group does not have the script, or if certain is set.
//
// It returns the call to run, which usually is the same. ACL rules and statistics apply to the client's command.
func (c *Client) prepareScript(g *groups.Copy, call *Call, certain bool) *Call {
	switch {
	case g.Number == core.RootGroup:
	case call.Spec.Script == command.BySource:
		if !call.Spec.IsRead() || c.proposesUnfinished(g) {
			c.keepInRoot(call.Args[1])
		}
	case call.Spec.Script == command.ByDigest && (certain || !g.HasScript(call.Args[1])):
		if source, ok := c.sourceOf(g, call.Args[1]); ok {
			args := fsm.WithSource(call.Spec, call.Args, source)
			spec, _ := c.node.Commands.Specs.Lookup(args)
			return &Call{Info: c.node.Commands.Of(spec), Args: args, DB: call.DB, Remember: call.Remember}
		}
	}
	return call
}

// sourceOf returns the source of a script for a data group. The script may just have been loaded through another node, so sourceOf asks the
// leader of group 0 before it gives up.
func (c *Client) sourceOf(g *groups.Copy, digest []byte) (source string, ok bool) {
	own, root := g.Machine.FindScript(digest), c.node.Machine.FindScript(digest)
	if own.Found && own.Flushes >= root.Flushes {
		return own.Source, true
	}
	if (!root.Found || root.Flushes < own.Flushes) && c.router.groups.Root.KnowsLeader() {
		c.since = c.router.groups.Now()                                                          // a member may have added the script for an earlier call of this request
		_ = c.awaitRead(c.router.groups.Root, consistency.Level{Kind: consistency.Linearizable}) // the cache is the best that there is
		root = c.node.Machine.FindScript(digest)
	}
	return root.Source, root.Found && root.Flushes >= own.Flushes
}

// keepInRoot adds a script to the cache of group 0, unless that has it. It tries once, and ignores errors, so that data groups work while
// group 0 has no leader.
func (c *Client) keepInRoot(source []byte) {
	if root := c.router.groups.Root; !root.Machine.FindScript(fsm.ScriptDigest(source)).Found {
		c.ProposeOnce(root, fsm.KeepScript(source))
		_ = c.Untimed(func() string { return c.AwaitOwnWrites(root) }) // otherwise the next EVAL adds the script again
	}
}
