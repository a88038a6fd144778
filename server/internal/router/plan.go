package router

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// A batch is the calls of one group in a round, in their order.
type batch struct {
	request *Request
	number  int // of the group
	calls   []*Call
	started int  // the calls before this index have run or were sent
	closed  bool // it has a read that must run in this node's copy before a later write is proposed
	target  target
	local   copyTarget // keeps its buffers for later rounds and requests
}

// A target runs a batch. In a round, prepare, send and receive are called in this order or not at all. release ends the round.
type target interface {
	// advance works on the first call of the request that has no result, and perhaps on later ones of the batch. It does nothing if the
	// call must be sent first.
	advance(call *Call) (mustSend bool)
	// prepare decides what to send. It may wait.
	prepare()
	// send sends that, without waiting for the outcome.
	send()
	// receive gives their results to the writes that were sent.
	receive()
	// release frees what the target holds. No call is in the state sent afterwards.
	release()
}

// unsent returns the calls of the batch from the first one that has not run.
func (b *batch) unsent() []*Call {
	for b.started < len(b.calls) && b.calls[b.started].state != waiting {
		b.started++
	}
	return b.calls[b.started:]
}

// plan begins a round. It puts the calls that may run into batches, up to one that must run alone.
func (r *Request) plan() {
	c := r.client
	if m := c.node.ClusterMap(); m != r.by {
		if r.by != nil {
			c.since = c.router.groups.Now() // a slot may have come to a group since that was found to be current
		}
		r.by = m
	}
	r.batches = r.batches[:0]
	r.abandoned = c.Delays.Abandoned()
	spread := (r.by.IsSpread() || r.calls[r.next].gathering != nil) && r.rules.in == nil // a split goes on after RAFT GATHER
	order := ordering{request: r, spread: spread}
	planned := 0
	for i := r.next; i < len(r.calls) && !order.closed; i++ {
		if r.window != 0 && planned >= r.window {
			return
		}
		call := &r.calls[i]
		r.failIfBarred(call)
		if call.state == answered {
			continue
		}
		if spread {
			r.locate(call)
		} else if call.slot >= 0 || call.kind == scriptKind {
			call.group = core.RootGroup // an earlier round may have had another map
		}
		if r.runsAlone(call, spread) {
			if i == r.next {
				r.planAlone(call, spread)
			}
			return
		}
		planned++
		order.add(call)
	}
}

// runsAlone reports whether a call needs a round of its own.
func (r *Request) runsAlone(call *Call, spread bool) bool {
	if r.rules.whole {
		return false
	}
	return call.Waits() || spread && r.concernsOtherGroups(call)
}

// failIfBarred fails a call that has no result and must not run any more.
func (r *Request) failIfBarred(call *Call) {
	switch c := r.client; {
	case call.state == answered:
	case r.abandoned:
		call.fail(errs.NoLeader)
	case c.refusal != "" && r.receiver != nil && call.has(writes):
		call.fail(c.refusal)
	}
}

// endRound makes the calls that have no result wait for the next round. If there were such calls, although others have made progress, the
// next round takes fewer. Otherwise a pipeline with many expensive reads would send its whole rest again for each of them.
func (r *Request) endRound() {
	planned, done := 0, 0
	for _, b := range r.batches {
		planned += len(b.calls)
		for _, call := range b.calls {
			if call.state == answered {
				done++
			}
			call.reset()
		}
	}
	r.calls[r.next].reset() // a call that was split has no batch
	if done == planned && r.window > 0 {
		r.window = max(r.window, 2*planned)
	} else if done < planned && done > 0 {
		r.window = max(planned/2, done+2)
	}
}

// planAlone plans a round with one call. A call for several groups runs at once.
func (r *Request) planAlone(call *Call, spread bool) {
	if spread && r.needsSplit(call) {
		r.split(call)
		return
	}
	r.assign(call)
}

// assign adds a call to the batch of its group. It returns false for a write that cannot be sent in this round.
func (r *Request) assign(call *Call) bool {
	i := slices.IndexFunc(r.batches, func(b *batch) bool { return b.number == call.group })
	if i < 0 {
		i = len(r.batches)
		r.batches = slices.Grow(r.batches, 1)[:i+1]
		if r.batches[i] == nil {
			r.batches[i] = &batch{request: r}
		}
		b := r.batches[i]
		b.number = call.group
		b.calls = b.calls[:0]
		b.started = 0
		b.closed = false
		b.target = r.chooseTarget(b)
	}
	b := r.batches[i]
	if call.has(writes) && b.closed {
		return false
	}
	localReadAmongWrites := r.writes > 0 && !call.has(writes) && b.local.copy != nil
	if localReadAmongWrites && !(call.mayTravel() && b.local.readsTravel()) {
		b.closed = true
	}
	call.batch = b
	b.calls = append(b.calls, call)
	return true
}

// chooseTarget decides where a batch runs: in this node's copy of the group, unless it has none or is giving it up.
func (r *Request) chooseTarget(b *batch) target {
	g := r.rules.in
	if g == nil && !r.rules.atWatcher {
		g = r.client.router.groups.Hosted(b.number).Enter()
	}
	if g == nil {
		return &relayTarget{batch: b, client: r.client}
	}
	return b.local.open(b, g)
}

// locate sets the slot and the group of a call in a spread cluster. Only database 0 is divided into slots. Shard channels belong to no
// database, so they go with the slots of database 0.
func (r *Request) locate(call *Call) {
	c := r.client
	if call.slot == unknownSlot {
		if call.is(command.PubSub) {
			call.DB = 0
		}
		call.slot = c.slotOf(call)
		if call.slot == otherDatabases {
			call.slot = command.NoSlot
		}
	}
	switch {
	case call.slot >= 0:
		call.group = c.router.groups.GroupOf(r.by, call.slot)
	case call.kind == scriptKind && c.Options.Clustered && call.token == nil:
		call.group = c.router.ledGroup(r.by) // as in Redis Cluster, a script without keys may use those of the master that it was sent to
	}
}

// otherDatabases stands in the place of a slot for the keys of all databases but 0. They are in group 0.
const otherDatabases = command.Slots

// slotOf returns the slot of a call, or otherDatabases, command.NoSlot or command.SeveralSlots. For a transaction, the watched keys
// and the token count.
func (c *Client) slotOf(call *Call) int {
	switch {
	case call.kind == transactionKind:
		slot := c.watch.commonSlot(command.NoSlot)
		if call.token != nil {
			slot = command.CommonSlot(slot, call.token.Slot())
		}
		for i := range call.Queue {
			slot = command.CommonSlot(slot, c.slotOf(&call.Queue[i]))
		}
		return slot
	case call.DB != 0 && !call.is(command.PubSub):
		return otherDatabases
	}
	return SlotOf(call.Spec, call.Args)
}

// SlotOf is command.Spec.SlotOf, but also counts the keys of invalid arguments, such as the destination of ZUNIONSTORE with too few
// sources. A machine checks these keys too, so only their group answers with the error. Any other one refuses the command.
func SlotOf(spec *command.Spec, args [][]byte) int {
	slot := spec.SlotOf(args)
	if slot == command.NoSlot {
		spec.EachKey(args, func(key []byte, _ bool) { slot = command.CommonSlot(slot, int(command.Slot(key))) })
	}
	return slot
}

// ledGroup returns the number of a group with slots that this node leads, or that of group 0.
func (r *Router) ledGroup(m *clustermap.Map) int {
	for _, g := range r.groups.HostedGroups() {
		if mapped := m.Group(g.Number); mapped != nil && !mapped.Slots.IsEmpty() && g.Leads() {
			return g.Number
		}
	}
	return core.RootGroup
}

// concernsOtherGroups reports whether a call of a spread cluster must run alone, because it runs in several groups or changes what they
// share. A new script does so too: EVALSHA may follow in another group.
func (r *Request) concernsOtherGroups(call *Call) bool {
	if call.kind == readKind && call.slot >= 0 {
		return false
	}
	m := r.client.node.Machine
	return r.needsSplit(call) || call.anyCommand(func(c *Call) bool {
		return c.is(command.AllGroups) || c.Spec.Script == command.BySource && !m.FindScript(fsm.ScriptDigest(c.Args[1])).Found
	})
}
