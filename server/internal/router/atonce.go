package router

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file lets a command on all keys of a plain connection take effect in all groups at once, as a transaction that holds every slot.
// A flush always does that. DBSIZE and KEYS first try without the log, and check that no group has applied an entry meanwhile.

// flushAtOnce runs one attempt of FLUSHDB in database 0, or of FLUSHALL.
func (f fanOut) flushAtOnce(out *output.Buffer) {
	_, done := f.runAtOnce(out)
	if !done {
		return
	}
	if problem := f.dropIndexes(); problem != "" {
		out.Error(problem)
		return
	}
	out.Status("OK")
}

// gatherAtOnce runs one attempt of a read of all keys whose reply must describe a single moment. It reports whether call.gathering has the
// replies of the groups. If not, the call has been answered or refused.
func (f fanOut) gatherAtOnce(out *output.Buffer) (complete bool) {
	g := f.call.gathering
	for range readAttempts {
		*g = gathering{}
		before := f.client.committedIndexes()
		complete, problem := g.ask(f)
		switch {
		case problem != "":
			out.Error(problem)
			return false
		case !complete:
			out.RefuseSlot()
			return false
		case slices.Equal(before, f.client.committedIndexes()):
			return true
		}
	}
	g.found, complete = f.runAtOnce(out)
	return complete
}

// needsOneMoment reports whether a call is a read of all keys that must use gatherAtOnce.
func (f fanOut) needsOneMoment() bool {
	c, call := f.client, f.call
	join := call.Spec.Spread.Join
	addsUp := join == command.JoinSum || join == command.JoinKeys
	return addsUp && call.kind == readKind && c.keepsOrder() && !c.ignoresHolds(call)
}

// committedIndexes returns what this node knows each group with slots to have committed.
func (c *Client) committedIndexes() (indexes []uint64) {
	m := c.node.ClusterMap()
	for i := range m.Groups {
		if g := &m.Groups[i]; !g.Slots.IsEmpty() {
			indexes = append(indexes, uint64(g.Number), c.router.groups.Committed(g.Number))
		}
	}
	return indexes
}

// runAtOnce makes one attempt to run the call as a transaction, and returns the replies of the groups. If done is false, the call has been
// answered with an error, or refused.
func (f fanOut) runAtOnce(out *output.Buffer) (replies []groupReply, done bool) {
	call := f.call
	shares, obstacle := f.divideAllKeys()
	var parts []Call
	if obstacle == "" {
		parts = f.client.runShares(fsm.PartHead{}, shares)
		obstacle = obstacleTo(parts)
	}
	for i := 0; i < len(parts) && obstacle == ""; i++ {
		elements := output.ElementsOf(parts[i].Reply)
		switch {
		case parts[i].Overflowed():
			call.failOverLimit()
			return nil, false
		case len(elements) != 1 && call.has(writes):
			obstacle = errs.Uncertain
		case len(elements) != 1 || output.ErrorText(elements[0]) == fsm.ReplySlotsArrived:
			obstacle = errs.KeysHeld
		case output.ErrorText(elements[0]) != "":
			out.WriteRaw(elements[0])
			return nil, false
		default:
			replies = append(replies, groupReply{slots: *shares[i].slots, reply: slices.Clip(elements[0])})
		}
	}
	switch obstacle {
	case "":
		return replies, true
	case errs.SlotMoving, errs.KeysHeld, errs.NoLeader:
		call.Failure = obstacle
		out.RefuseSlot()
	default:
		call.fail(obstacle)
	}
	return nil, false
}

// divideAllKeys returns a share for each group that has keys of the call. If one of them is known to have no leader, it returns that
// obstacle instead, because the other groups would hold all their keys in vain.
func (f fanOut) divideAllKeys() (shares []share, obstacle errs.Failure) {
	c, call := f.client, f.call
	m := c.node.ClusterMap()
	for i := range m.Groups {
		g := &m.Groups[i]
		hasOtherDatabases := g.Number == core.RootGroup && call.Spec.Spread.Scope == command.ScopeAllDatabases
		switch {
		case g.Slots.IsEmpty() && !hasOtherDatabases:
			continue
		case c.router.leaders.HasNoLeader(g):
			return nil, errs.NoLeader
		}
		piece := Call{Info: call.Info, Args: call.Args}
		if call.has(writes) {
			piece.Args = append(slices.Clone(call.Args), []byte(g.Slots.String())) // see logitem.Header.Partial
		}
		at, _ := searchShare(shares, g.Number)
		shares = slices.Insert(shares, at, share{group: g.Number, queue: []Call{piece}, slots: &g.Slots})
	}
	return shares, ""
}

// awaitVisible makes a linearizable read of all keys wait for the pending transactions that may have run in other groups. Such a read names
// no keys, so holds do not stop it. It could otherwise miss a transaction that a client has already seen.
func (t *copyTarget) awaitVisible(read *Call) errs.Failure {
	c, g := t.client, t.copy
	if !usesAllKeys(read.Spec, read.DB) || !g.Machine.HasLevel(fsm.LevelDefaults) || !c.keepsOrder() || c.ignoresHolds(read) {
		return ""
	}
	ids := g.Machine.VisibleTransactions()
	if len(ids) == 0 {
		return ""
	}
	ctx := c.Begin()
	defer c.Deadline.End()
	for {
		pending, index := g.Machine.AnyPending(ids)
		if !pending {
			return ""
		}
		if c.node.Cluster().WaitApplied(ctx, g.Number, index+1) != nil {
			return errs.KeysHeld
		}
	}
}
