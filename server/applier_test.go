package server

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// A testApplier is a machine as its node sees it. A test can watch the entries on their way to the machine, and hold them back.
type testApplier struct {
	*fsm.Machine

	mu        sync.Mutex
	changed   *sync.Cond
	held      bool          // entries are stored and applied only while somebody waits for them
	waiters   int           // the reads that wait
	discards  bool          // entries are not applied at all
	delay     time.Duration // before each entry is applied; the entry is committed meanwhile
	clockJump time.Duration // is added to the timestamp of the next entry
	entries   *[][][]byte   // gets the items of each entry that has some, unless nil
}

func newTestApplier(m *fsm.Machine) *testApplier {
	a := &testApplier{Machine: m}
	a.changed = sync.NewCond(&a.mu)
	return a
}

// set changes the applier while it is locked.
func (a *testApplier) set(change func(a *testApplier)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(a)
	a.changed.Broadcast()
}

func (a *testApplier) addWaiter(n int) { a.set(func(a *testApplier) { a.waiters += n }) }

func (a *testApplier) release() { a.set(func(a *testApplier) { a.held = false }) }

// awaitRelease is cluster.Options.OnLogWrite. While entries are held back, the node behaves as if its disk were slow.
func (a *testApplier) awaitRelease(time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.held && a.waiters == 0 {
		a.changed.Wait()
	}
}

func (a *testApplier) ApplyAt(index, term uint64, stamp int64, times []int64, seed uint64, items [][]byte, sinks []any) (applied int) {
	a.mu.Lock()
	discards, delay, jump := a.discards, a.delay, a.clockJump
	a.clockJump = 0
	if a.entries != nil && len(items) > 0 {
		*a.entries = append(*a.entries, cloneItems(items))
	}
	a.mu.Unlock()
	if discards {
		return len(items)
	}
	time.Sleep(delay)
	if jump != 0 {
		times = nil // the items then have the entry's timestamp
	}
	return a.Machine.ApplyAt(index, term, stamp+jump.Milliseconds(), times, seed, items, sinks)
}

// cloneItems returns a deep copy of items.
func cloneItems(items [][]byte) (clone [][]byte) {
	for _, item := range items {
		clone = append(clone, bytes.Clone(item))
	}
	return clone
}

// An entryLog returns the items of the entries that were applied since the call of recordEntries. It leaves out empty entries.
type entryLog func() [][][]byte

// recordEntries begins to record the entries of the group.
func (g *testGroup) recordEntries() entryLog {
	entries := new([][][]byte)
	g.applier.set(func(a *testApplier) { a.entries = entries })
	return func() [][][]byte {
		g.applier.mu.Lock()
		defer g.applier.mu.Unlock()
		return slices.Clone(*entries)
	}
}

// count returns how many items contain a text.
func (entries entryLog) count(text string) (n int) {
	for _, item := range slices.Concat(entries()...) {
		if bytes.Contains(item, []byte(text)) {
			n++
		}
	}
	return n
}
