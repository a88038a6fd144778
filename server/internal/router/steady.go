package router

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
)

// Each group answers the reads of a round from a state of its own, so a later read may get an older state than an earlier one. A client that
// reads a job's ID and then its payload would miss the payload. Asking a leader at each change of group would cost too many round trips, so:
//
//  1. The round notes an index that each of its groups has committed.
//  2. Its reads see everything that was acknowledged before that moment.
//  3. Before it goes on to another group, it checks that the previous one is steady: the keys of its reads have not changed since the index.
//     Those reads count as having run at that moment, so nothing that follows can be older.
//  4. If the group is not steady, the round ends. The replies so far stand, and the next round begins at a later moment.

// beginCheckingReads does steps 1 and 2, unless the client reads at a weaker level.
func (r *Request) beginCheckingReads() {
	c := r.client
	if c.ReadLevel(false).Kind < consistency.Linearizable {
		return
	}
	arrived := c.since
	for _, b := range r.batches {
		progress := c.router.groups.ProgressAfter(b.number, arrived)
		b.noted = progress.Index
		b.steadyAt = progress.Index
		c.since = max(c.since, progress.By)
	}
	r.sequence.checksReads = true
}

// mayFollow is step 3. It reports whether the next call of the round may run.
func (s *sequence) mayFollow(call *Call) bool {
	return s.lastRead == nil || s.lastRead == call.batch || s.lastRead.target.isSteady()
}

// noteRead must be called after a target has worked on the next call of the round.
func (s *sequence) noteRead(call *Call) {
	if s.checksReads {
		s.lastRead = call.batch
	}
}

// isSteady checks the keys of the whole batch, so that its later reads need no check unless another entry is applied.
func (t *copyTarget) isSteady() bool {
	b := t.batch
	if index, _ := t.copy.Machine.Applied(); index == b.steadyAt {
		return true
	}
	var read ReadSet
	for _, call := range b.calls {
		read.Add(call)
	}
	steady, index := read.Unchanged(t.copy.Machine, b.noted)
	if steady {
		b.steadyAt = index
	}
	return steady
}

// isSteady relies on the member's check, which comes after its last reply.
func (t *relayTarget) isSteady() bool { return t.exchange != nil && t.exchange.result.Steady }

// A ReadSet collects the keys that calls read.
type ReadSet struct {
	keys    [][]byte
	unknown bool // a call may read something whose changes the machine does not record
}

// Add adds the keys of a call. Its arguments must not change until the set is no longer used.
func (s *ReadSet) Add(call *Call) {
	for i := range call.Queue {
		s.Add(&call.Queue[i])
	}
	switch {
	case call.Info == nil || call.kind == transactionKind:
	case call.DB != 0 || !call.hasKeys() || call.readsUnrecorded():
		s.unknown = true
	default:
		call.Spec.EachKey(call.Args, func(key []byte, _ bool) { s.keys = append(s.keys, key) })
	}
}

// Unchanged reports whether everything that the calls read is known to be as it was after the entry at since. It also returns the index up to
// which the answer holds.
func (s *ReadSet) Unchanged(m *fsm.Machine, since uint64) (unchanged bool, index uint64) {
	index, _ = m.Applied()
	if index <= since || s.unknown {
		return index <= since, index
	}
	return m.KeysUnchanged(s.keys, since)
}

// readsUnrecorded reports whether a command may read more than the machine can check for changes: keys that it does not declare, or the
// consumer groups of a stream.
func (c *Call) readsUnrecorded() bool {
	readsConsumers := c.Spec.Group == "stream" && c.Spec.Spread.Scope != command.ScopeEachSlot
	return c.Spec.Script != 0 || readsConsumers || c.Spec.DynamicKeysOption(c.Args) != ""
}
