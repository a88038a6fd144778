package router

import (
	"math/rand/v2"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// On the leader, a script that may write is first run as a read. Most scripts that find nothing to do finish there, and need no log entry.
// At the script's first write, the read is abandoned without any effect, and the script goes through the log. For followers, see
// followerTriesScripts. For scripts that call TIME, see scripttime.go.

// placeScript decides whether a script is proposed immediately (logged), or tried as a read (stays).
func (t *copyTarget) placeScript(call *Call, afterWrite bool) traits {
	c, g := t.client, t.copy
	if !call.has(writes) || !g.TakesWrites() {
		return stays
	}
	propose := false
	hint := c.node.Machine.HintScript(call.Spec, call.Args)
	switch {
	case hint.ReadsOnly:
	case g.OverMemory(): // propose, because the item records that memory is short
		propose = true
	case !g.Leads(): // a wrong guess costs a round trip here
		propose = !t.followerTriesScripts() || c.node.ScriptWrites.HasWritten(hint.Name)
	case g.TooFewReplicas(): // a script without flags is refused only if it writes
		propose = hint.Declared
	case !g.DisksFull():
		// A script that never writes stays out of the log, where every node would run it and SCRIPT KILL could not stop it.
		joinsProposal := afterWrite && c.node.ScriptWrites.HasWritten(hint.Name)
		propose = joinsProposal || c.node.ScriptWrites.Writes(hint.Name)
	}
	if propose {
		return logged
	}
	return stays
}

// followerTriesScripts reports whether a follower may try a script as a read itself, instead of sending it to the leader. The follower must
// have the data, and be able to add the script to the cache. Also, min-replicas-to-write must not be in effect, because only the leader
// knows whether there are enough replicas.
func (t *copyTarget) followerTriesScripts() bool {
	c, g := t.client, t.copy
	replicas, _ := c.node.Machine.MinReplicas()
	return c.node.Machine.Dialect().Scripts.FollowersAsMasters && replicas == 0 && !g.Machine.Unloaded() && c.proposesUnfinished(g)
}

// outdatesHints reports whether a follower has to apply its proposal before it replies, because the proposal may have replaced functions.
// Otherwise placeScript could judge another client's next call by the old function, and propose a call that FUNCTION KILL should be able to
// stop.
func (t *copyTarget) outdatesHints() bool {
	changesFunctions := func(call *Call) bool { return call.is(command.AllGroups) && call.is(command.Write) }
	return slices.ContainsFunc(t.sent, changesFunctions) && t.followerTriesScripts()
}

// readScript is the Task that runs a script as a read. If the script tries to write, readScript writes no reply, and marks the call as
// logged.
func readScript(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	script := scriptCache{c, g}.prepare(call, false)
	hint := c.node.Machine.HintScript(script.Spec, script.Args)
	leads := g.Leads()
	level := c.ReadLevel(leads)
	if !hint.ReadsOnly && (leads || g.TakesWrites()) { // the read takes the place of a write
		level = consistency.Level{Kind: max(level.Kind, consistency.Linearizable)}
	}
	if problem := c.awaitRead(g, level); problem != "" {
		call.fail(errs.Failure(problem))
		return
	}
	read, killed := c.runScript(g, script, scriptTime{fromLog: c.takesTimeFromLog(g, level)}, out)
	mayBeLogged := !hint.ReadsOnly && g.TakesWrites() && !g.IsShort()
	if read.WantedTime && !mayBeLogged && !killed {
		reserved, ok := c.reserveTime(g, call, out)
		if !ok {
			return
		}
		read, killed = c.runScript(g, script, reserved, out)
	}
	switch {
	case killed && (read.Abandoned || read.Refused): // the script did not notice the kill, and would run again
		out.Error(errs.ScriptKilled)
	case read.Refused:
		out.RefuseSlot()
	case read.Abandoned:
		call.traits |= logged
	default:
		scriptCache{c, g}.replicate(&read)
	}
	if !hint.ReadsOnly {
		c.node.ScriptWrites.Record(hint.Name, call.has(logged))
	}
}

// runScript runs a script as a read. killed reports that SCRIPT KILL was meant to stop it.
func (c *Client) runScript(g *groups.Copy, script *Call, time scriptTime, out *output.Buffer) (_ fsm.Call, killed bool) {
	running := c.node.Scripts.Begin(script.Spec.Script == command.ByFunction, false, script.Args)
	reads := []fsm.Call{{Interrupted: c.node.Interrupted(running)}}
	c.setRead(&reads[0], script, out)
	time.giveTo(reads)
	g.Machine.Read(0, rand.Uint64(), reads)
	c.node.Scripts.End(running)
	return reads[0], running.Killed()
}

// scriptSeesShard reports whether a call runs a script whose commands on all keys may cover only its group. It returns false for a relayed
// call, because a member does not know whether the client is in cluster mode.
func (c *Client) scriptSeesShard(call *Call) bool {
	return c.Options.Clustered && call.Spec.Script != 0 && c.node.ClusterMap().IsSpread()
}
