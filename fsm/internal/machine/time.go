package machine

import (
	"encoding/binary"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/seeded"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// From call.LevelDefaults on, the clock moves within an entry. Before each item it advances to the item's arrival, and after the last item
// to the entry's timestamp. It stands still while an item runs, so no key expires in the middle of a script or a transaction.

// itemTimes are the times of the entry that is being applied.
type itemTimes struct {
	stamp    int64   // in ms since the epoch
	proposed []int64 // of each item, in µs since the epoch; may be shorter than the items
}

// arrival returns when the client's node received the i-th item of the entry, in µs since the epoch.
func (t *itemTimes) arrival(i int, a logitem.Arrival) int64 {
	proposed := t.stamp * call.MicrosPerMilli
	if i < len(t.proposed) {
		proposed = t.proposed[i]
	}
	return proposed - int64(a.Waited)*call.MicrosPerMilli
}

// beginsAt returns the time to which the clock advances before anything else happens in an entry, in ms since the epoch.
func (m *Machine) beginsAt(items [][]byte) int64 {
	if len(items) == 0 || m.state.Level < call.LevelDefaults {
		return m.entry.times.stamp
	}
	first, _ := headroom.UnwrapGrowth(items[0])
	first, _ = headroom.UnwrapShortage(first)
	return m.entry.times.arrival(0, logitem.ArrivalOf(first)) / call.MicrosPerMilli
}

// maxDelay is how long a command can plausibly be on its way to the leader, in ms. An earlier logitem.Arrival.Estimate comes from a node
// that does not know the time.
const maxDelay = 60_000

// arrive sets the times for the current item of the entry. The item must not be in one of the leader's wrappers.
func (m *Machine) arrive(item []byte) {
	st := m.state
	if st.Level < call.LevelDefaults {
		return
	}
	a := logitem.ArrivalOf(item)
	if a.After != 0 {
		st.FollowTime(a.After, m.entry.times.stamp)
	}
	if a.Causes != "" && m.listeners.causes != nil {
		m.listeners.causes(a.Causes)
	}
	st.Arrival = m.entry.times.arrival(m.entry.Item, a)
	arrived := st.Arrival / call.MicrosPerMilli
	st.AdvanceClock(arrived)
	st.SampleTime = arrived
	if a.Estimate != 0 && a.Estimate >= arrived-maxDelay {
		st.SampleTime = min(arrived, a.Estimate)
	}
}

// FollowEntry makes the next messages of this group follow those of another group up to an index, which that group must have committed.
func (m *Machine) FollowEntry(group int, index uint64) {
	if m.listeners.causes != nil {
		m.listeners.causes(string(binary.AppendUvarint(binary.AppendUvarint(nil, uint64(group)), index)))
	}
}

// OnCauses sets the function that is called, under the machine's lock, before an item that has logitem.Arrival.Causes, and by FollowEntry.
func (m *Machine) OnCauses(f func(causes string)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listeners.causes = f
}

// LastTime returns a time that is not earlier than any that a script has got from this machine, in µs since the epoch. It is 0 if no script
// has asked. It takes no lock.
func (m *Machine) LastTime() int64 { return max(m.published.lastTime.Load(), m.reads.estimate.Load()) }

// EstimateAfter is logitem.Arrival.After for the scripts that get this node's estimate of the time. It takes no lock.
func (m *Machine) EstimateAfter(micros int64) {
	for last := m.reads.estimate.Load(); last < micros; last = m.reads.estimate.Load() {
		m.reads.estimate.CompareAndSwap(last, micros)
	}
}

// leave forgets the times of the item that has run.
func (m *Machine) leave() {
	m.state.Arrival = 0
	m.state.SampleTime = 0
}

// ScriptTime returns the time of the script that ctx runs, in µs since the epoch. It must be called at most once for a script. If ok is
// false, the script must be abandoned; see Call.StopsAtTime.
func (ctx *Context) ScriptTime() (micros int64, ok bool) {
	st := ctx.State
	switch {
	case ctx.Writing && (st.Level < call.LevelDefaults || seeded.Bug == seeded.SharedTime):
		return ctx.Now * call.MicrosPerMilli, true
	case ctx.Writing:
		st.ScriptTime = st.NewTime()
		return st.ScriptTime, true
	}
	c := &ctx.reader.pending[0]
	switch {
	case c.Time != 0:
		return max(c.Time, st.ScriptTime), true // the script may read what a later script has stored, such as its time
	case c.StopsAtTime:
		c.WantedTime = true
		return 0, false
	}
	return ctx.estimateTime(), true
}

// estimateTime returns the present time in the log as this node knows it, in µs since the epoch. Each result is later than the one before,
// and than all times that the machine has given out.
func (ctx *Context) estimateTime() int64 {
	now := max((ctx.Now+ctx.Elapsed)*call.MicrosPerMilli, ctx.State.LastTime+1)
	estimate := &ctx.Machine.reads.estimate
	for {
		last := estimate.Load()
		next := max(now, last+1)
		stored := estimate.CompareAndSwap(last, next)
		if stored {
			return next
		}
	}
}
