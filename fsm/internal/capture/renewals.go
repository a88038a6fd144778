package capture

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A key is renewed when its deadline is extended or removed. A Redis server that gets the renewal late has already deleted the key at the
// old deadline, so the feed must repeat the whole value.
//
// A small value is recorded with the renewal. That would cost too much for a large one, since EXPIRE often follows each write. But the
// server cannot lose the key before the old deadline. So it is enough to record the value once before that time, for all renewals until
// then. A consumer that has read to the end of the feed has the key again.

const (
	maxRenewed = 16 << 10 // bytes of a key whose value is recorded with the renewal

	maxRenewalDelay = 60 * 60 * 1000 // ms
	maxRenewals     = 1 << 14        // keys that wait; beyond that, the first in line are recorded early
	renewedPerEntry = 4 << 20        // bytes after which the keys that are due wait for the next entry
)

// renewals holds the renewed keys whose values have yet to be recorded. It is replicated state. A name stands for the keys of that name in
// all databases, so that SWAPDB need not change anything.
type renewals struct {
	queue []renewal        // ordered by compareRenewals
	due   map[string]int64 // the same, by name
}

type renewal struct {
	due  int64 // in ms since the epoch
	name string
}

func compareRenewals(a, b renewal) int {
	return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.name, b.name))
}

// set adds a name, or changes when it is due.
func (q *renewals) set(name string, due int64) {
	q.remove(name)
	if q.due == nil {
		q.due = map[string]int64{}
	}
	q.due[name] = due
	i, _ := slices.BinarySearchFunc(q.queue, renewal{due, name}, compareRenewals)
	q.queue = slices.Insert(q.queue, i, renewal{due, name})
}

func (q *renewals) remove(name string) {
	i, found := slices.BinarySearchFunc(q.queue, renewal{q.due[name], name}, compareRenewals)
	if found {
		q.queue = slices.Delete(q.queue, i, i+1)
		delete(q.due, name)
	}
}

func (q *renewals) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(q.queue)))
	for _, k := range q.queue {
		b = wire.AppendBytes(binary.AppendUvarint(b, uint64(k.due)), k.name)
	}
	return b
}

func (q *renewals) decode(r *wire.Reader) {
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		due := int64(r.Uvarint())
		q.set(string(r.Bytes()), due)
	}
}

// renew handles the renewal of a key of the given size, and reports whether the caller has to record the value now.
func (r *Recorder) renew(key []byte, size, oldDeadline int64) (recordNow bool) {
	switch {
	case size <= maxRenewed:
		return true
	case r.state.Level < call.LevelDefaults:
		return false
	case len(key) > longKey: // the queue must stay small
		return true
	}
	// Half of the remaining time leaves a margin for the clock of the consumer's server.
	due := r.state.Clock + min((oldDeadline-r.state.Clock)/2, maxRenewalDelay)
	previous, waits := r.renewals.due[string(key)]
	if !waits || due < previous {
		name := string(key)
		r.renewals.set(name, due)
		r.savepoint.renewed = append(r.savepoint.renewed, renewal{previous, name})
	}
	return false
}

// undoRenewals reverses the calls of renew since BeginSavepoint.
func (r *Recorder) undoRenewals() {
	for _, before := range slices.Backward(r.savepoint.renewed) {
		if before.due == 0 {
			r.renewals.remove(before.name)
		} else {
			r.renewals.set(before.name, before.due)
		}
	}
}

// recordDueRenewals records the renewed keys whose time has come. It is called between two units.
func (r *Recorder) recordDueRenewals() {
	q, start := r.renewals, r.writer.End()
	for len(q.queue) > 0 {
		first := q.queue[0]
		isDue := first.due <= r.state.Clock && r.writer.End()-start < renewedPerEntry
		if !isDue && len(q.queue) <= maxRenewals {
			return
		}
		r.recordRenewed(first.name)
	}
}

// RecordRenewedIn records the renewed keys in some slots now, because the group is giving these slots away. It must still have their keys.
func (r *Recorder) RecordRenewedIn(isLeaving func(slot int) bool) {
	r.EndUnit()
	for _, k := range slices.Clone(r.renewals.queue) {
		if isLeaving(int(command.Slot([]byte(k.name)))) {
			r.recordRenewed(k.name)
		}
	}
}

// recordRenewed removes a name from the queue, and records its keys as one unit. A key that is gone has had its DEL.
func (r *Recorder) recordRenewed(name string) {
	r.renewals.remove(name)
	key := []byte(name)
	for number, db := range r.state.Databases {
		if ref, found := db.Find(key); found {
			r.values.whole(changefeed.Write, number, db, ref)
		}
	}
	r.EndUnit()
}
