package router

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
)

// An ordering makes sure that no call overtakes an earlier call that it must follow. Any call may be refused, and is then retried in a
// later round. So a call shares a round with a call that it must follow only if the machine would refuse both. Machines guarantee this for
// the calls of one slot and, from fsm.LevelProduction on, for all calls of a proposal to group 0.
//
// The following calls wait for a later round. The first call of a round never waits.
//
//  1. A pub/sub message waits for the earlier writes to other slots, because it may announce them. So does any command in database 0 that
//     has no keys. Below fsm.LevelProduction this also applies to a cluster with one group, since this node may have missed RAFT SPREAD.
//  2. A call for a data group waits for an earlier script in group 0, which may change a search index; see shareChanges.
//  3. A call waits for an earlier call of its slot that has a token, unless the group is known to accept tokens. A data group reaches
//     fsm.LevelOnce after group 0. Until then the data group refuses the call with the token, but runs the calls
//     that follow.
//  4. A write waits if an earlier call is for another group that has no leader; see repeats.go.
//  5. A call waits if an earlier call for the same slot is waiting. All calls without a slot are treated as sharing one extra slot.
//
// From fsm.LevelDefaults on, the calls of a plain connection to a sharded cluster follow the stricter rules of sequence.go instead.
//
// An ordering belongs to one round, and sees the calls in the order of the request.
type ordering struct {
	request *Request
	spread  bool // the calls have slots. Otherwise all of them go to one group, and keep their order
	closed  bool // all further calls wait

	write      *Call // the last write so far that is not a message
	several    bool  // the writes so far are not all in one slot
	rootScript bool  // an earlier call is a writing script in group 0 (rule 2)
	checked    int   // number of batches that rule 4 has looked at
	leaderless *batch
	waiting    map[int]bool // the slots whose later calls must wait (rule 5)
}

// add assigns a call to its batch, unless it must wait.
func (o *ordering) add(call *Call) {
	if o.postpones(call) {
		o.holdLaterCalls(call)
		return
	}
	o.closed = !o.request.assign(call)
	if !o.closed && call.token != nil && !o.acceptsTokens(call.batch) {
		o.holdLaterCalls(call)
	}
}

// holdLaterCalls makes later calls for the same slot wait.
func (o *ordering) holdLaterCalls(call *Call) {
	if !o.spread || call.slot == command.SeveralSlots {
		o.closed = true
		return
	}
	if o.waiting == nil {
		o.waiting = map[int]bool{}
	}
	o.waiting[call.slot] = true
}

func (o *ordering) postpones(call *Call) bool {
	if call.part != nil { // the parts of a transaction wait for each other, so all must be sent at once
		return false
	}
	if !o.spread {
		return o.postponesInOneGroup(call)
	}
	hasSeveral := call.slot == command.SeveralSlots
	followsOthers := o.several || (o.write != nil && (hasSeveral || o.write.slot != call.slot))
	followsScript := o.rootScript && call.group != core.RootGroup
	hasNoSlot := call.DB == 0 && call.slot < 0 && !hasSeveral
	followsWrites := followsOthers && (call.hasMessage() || hasNoSlot)
	waits := o.waiting[call.slot] || (hasSeveral && len(o.waiting) > 0) || followsScript || followsWrites
	if call.has(writes) {
		waits = waits || o.followsLeaderless(call)
		o.rootScript = o.rootScript || (call.group == core.RootGroup && call.hasWritingScript())
		if !call.is(command.PubSub) {
			o.write = call
			o.several = followsOthers
		}
	}
	return waits
}

// postponesInOneGroup applies rule 1 to calls whose slots are not known.
func (o *ordering) postponesInOneGroup(call *Call) bool {
	if o.hasProductionLevel() || o.request.rules.in != nil || !call.has(writes) {
		return false
	}
	waits := o.write != nil && call.followsAllSlots()
	if call.anyCommand(func(c *Call) bool { return c.DB == 0 && c.hasKeys() && !c.is(command.PubSub) }) {
		o.write = call
	}
	return waits
}

// acceptsTokens reports whether a batch's group is known to accept tokens, so that rule 3 can be skipped. From fsm.LevelProduction on,
// every member applies the rule itself.
func (o *ordering) acceptsTokens(b *batch) bool {
	if g := b.local.copy; g != nil {
		return g.Machine.HasLevel(fsm.LevelOnce)
	}
	return o.hasProductionLevel()
}

func (o *ordering) hasProductionLevel() bool {
	return o.request.client.node.Machine.HasLevel(fsm.LevelProduction)
}

func (o *ordering) followsLeaderless(call *Call) bool {
	r := o.request
	for ; r.guardsRepetition() && o.leaderless == nil && o.checked < len(r.batches); o.checked++ {
		if b := r.batches[o.checked]; r.client.router.leaders.HasNoLeader(r.clusterMap.Group(b.number)) {
			o.leaderless = b
		}
	}
	return o.leaderless != nil && o.leaderless.number != call.group
}

// followsAllSlots reports whether a call may have to wait for earlier writes to any slot (rule 1). It does not compute any slot.
func (c *Call) followsAllSlots() bool { return c.hasMessage() || !c.anyCommand((*Call).hasKeys) }

func (c *Call) hasMessage() bool {
	return c.anyCommand(func(c *Call) bool { return c.is(command.PubSub) })
}

// hasKeys reports whether the call is a command that names keys.
func (c *Call) hasKeys() bool {
	const numKeysAt = 2 // position of numkeys among a script's arguments
	if c.Info == nil || len(c.Spec.Keys) == 0 {
		return false
	}
	return c.Spec.Script == 0 || string(c.Args[numKeysAt]) != "0"
}
