package machine

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/reply"
)

const (
	freePerEntry   = 512 // minimum number of cells of deleted values that each entry frees
	defragPerEntry = 64  // number of cells that each entry examines while memory is fragmented
)

// Apply runs the items of one committed entry in order. stamp is the leader's clock, in ms since the epoch, and seed is the source
// of all random numbers. The reply to items[i] goes to local[i], which is a reply.Sink. If local[i] is missing or nil, the reply is
// discarded.
//
// Entries must be applied in the order of their indexes. Apply panics if this version cannot run an item, because the node's data would
// otherwise diverge from the other nodes' data.
//
// Apply returns how many items it has run. It stops once the entry has reached its work limit, and the remaining items
// must be proposed again. An entry in which an item was refused does not end early; see the type refusals.
func (m *Machine) Apply(index, term uint64, stamp int64, seed uint64, items [][]byte, local []any) (applied int) {
	return m.ApplyAt(index, term, stamp, nil, seed, items, local)
}

// ApplyAt is Apply for an entry that says when each item was proposed: times[i] is the time of items[i], in µs since the epoch. Items
// without a time count as proposed at stamp.
func (m *Machine) ApplyAt(index, term uint64, stamp int64, times []int64, seed uint64, items [][]byte, local []any) (applied int) {
	m.lockForEntry()
	defer m.mu.Unlock()
	if index <= m.state.Index {
		panic(fmt.Sprintf("fsm: entry %d applied after entry %d", index, m.state.Index))
	}
	m.entry.times = itemTimes{stamp: stamp, proposed: times}
	m.beginEntry(index, term, m.beginsAt(items), seed)
	applied = m.applyItems(items, local)
	m.state.AdvanceClock(stamp)
	m.entry.Item = applied // for what Hooks.AfterItems runs
	m.endEntry()
	return applied
}

// beginEntry does everything that precedes the items of an entry. stamp is the result of beginsAt.
func (m *Machine) beginEntry(index, term uint64, stamp int64, seed uint64) {
	m.setTerm(term)
	m.published.index.Store(index)
	m.published.applying.Store(true)
	m.state.Begin(index, stamp, seed)
	m.entry.Seed = seed
	m.entry.Work = 0
	m.entry.prepaid = 0
	m.entry.overdraft = 0
	m.entry.Overdrawn = false
	m.callHooks(func(h *Hooks) func() { return h.BeginEntry })
	m.writeHooks.update()

	for _, db := range m.state.Databases {
		db.TakeRemoved() // loading a snapshot may have left some on this node
	}
	m.expireIfDue()
	if m.state.Sweeping {
		m.Sweep()
	}
	m.catchUp()
	m.BetweenItems()
	m.timing.stale = true
	m.entry.replies = 0
}

// applyItems runs items until the entry has done enough work, and returns how many it has run.
func (m *Machine) applyItems(items [][]byte, local []any) (applied int) {
	e := &m.entry
	for i, item := range items {
		overBudget := e.pipeline.next()
		if i > 0 && e.Work >= m.state.EntryWork() && !overBudget {
			if !e.refusals.any {
				return i
			}
			e.refusals.all = true
		}
		m.Prefetch(items, i)
		e.Item = i
		e.Out = reply.Discard
		if i < len(local) && local[i] != nil {
			e.Out = local[i].(reply.Sink)
		}
		m.applyItem(item, overBudget)
		m.BetweenItems()
	}
	return len(items)
}

// applyItem runs the current item of the entry. If refused is set, it answers with a refusal instead.
func (m *Machine) applyItem(item []byte, refused bool) {
	e := &m.entry
	item, e.Growth = headroom.UnwrapGrowth(item)
	e.Growth.Begin(m.state)
	e.FirstGrowth = e.Growth
	item, e.Shortage = headroom.UnwrapShortage(item)
	if e.Growth.WasFull() {
		e.Shortage = max(e.Shortage, headroom.OutOfMemory)
	}
	if e.Growth.Share != 0 {
		m.beginOverdraft(len(item))
	}
	m.arrive(item)
	m.timing.start(e.Out)

	budget := m.state.ItemWork()
	e.writer.Budget = budget
	e.Work += budget
	if refused {
		RefuseSlot(e.Out)
	} else {
		e.writer.Apply(item, ItemSeed(e.Seed, e.Item), e.Out)
	}
	e.Work -= e.writer.Budget
	e.pipeline.work += budget - e.writer.Budget
	m.EndUnit()
	m.leave()
	m.timing.lap(e.Out)
}

// endEntry does everything that follows the items of an entry.
func (m *Machine) endEntry() {
	// A machine that was restored from a snapshot would not have these values at the next entry, so clear them here too.
	e := &m.entry
	e.forgetRefusals()
	m.callHooks(func(h *Hooks) func() { return h.AfterItems })
	e.Out = nil
	e.times = itemTimes{}
	e.Growth = headroom.Growth{}
	e.FirstGrowth = headroom.Growth{}
	e.Shortage = headroom.NoShortage
	e.writer.End()
	e.inner.End()

	m.callHooks(func(h *Hooks) func() { return h.EndEntry })
	m.published.applying.Store(false)
	for _, db := range m.state.Databases {
		m.counters.lazyFreed += uint64(db.FreeSome(freePerEntry))
		db.Defragment(defragPerEntry)
	}
	m.publish()
}

// BetweenItems lets the components react to what the last item has done, for example by serving blocked clients.
func (m *Machine) BetweenItems() {
	for _, w := range m.writeHooks.active {
		if w.BetweenItems != nil {
			w.BetweenItems()
		}
	}
}

// setTerm sets the term of the entry that is about to be applied.
func (m *Machine) setTerm(term uint64) {
	if term != m.state.Term {
		m.callHooks(func(h *Hooks) func() { return h.NewTerm })
		m.state.Term = term
	}
}

// Advance sets the index and the term of an entry that has no items, such as a change of the cluster's configuration.
func (m *Machine) Advance(index, term uint64) {
	m.lockForEntry()
	defer m.mu.Unlock()
	m.setTerm(term)
	m.state.Index = index
	m.publish()
}

// Skip records that the entry at index will never be applied. Operators skip an entry when a bug makes every node crash on it. name
// identifies the entry, and becomes part of the state. All nodes must skip the same entries, or their states differ.
func (m *Machine) Skip(index, term uint64, name string) {
	m.lockForEntry()
	defer m.mu.Unlock()
	m.setTerm(term)
	m.state.Index = index
	m.state.Skipped = append(slices.Clip(m.state.Skipped), name)
	for i := range m.hooks {
		if skip := m.hooks[i].SkipEntry; skip != nil {
			skip(name)
		}
	}
	m.publish()
}

// Prepare calls runCommands, which may execute commands outside of any entry. During that call it holds the write lock, and uses the newest
// feature level. Prepare is for building the first state of a cluster, so the machine must not have applied any entries. now is the time in
// ms since the epoch.
func (m *Machine) Prepare(now int64, runCommands func() error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	st := m.state
	level := st.Level
	st.Level = call.NewestLevel
	st.Clock = max(st.Clock, now)
	st.UpdateAccessTime()
	m.writeHooks.update()
	err := runCommands()
	st.Level = level
	for _, db := range st.Databases {
		db.FreeSome(freePerEntry)
	}
	m.publish()
	return err
}
