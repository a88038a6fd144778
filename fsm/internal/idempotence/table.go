// Package idempotence remembers which messages a stream has accepted from which producers, so that XADD can recognise a duplicate.
//
// A producer gives each message a name, which Redis calls its idempotent ID. A Record maps that name to the message's entry. The
// records of a producer form a queue: the oldest is removed when the queue is full, or when the time in its entry's ID is too far
// in the past. Until then the record still identifies duplicates, even if its entry has been deleted.
package idempotence

import (
	"cmp"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/snapshot"
)

// The default for both fields of a Retention, and the maximum of each. The minimum of both is 1.
const (
	Default    = 100
	MaxSeconds = 86_400
	MaxRecords = 10_000
)

// Retention says how many records a stream keeps, and for how long.
type Retention struct {
	Seconds int
	Records int // per producer
}

// NewRetention returns a Retention for numbers from a file. ok is false if they are out of range.
func NewRetention(seconds, records uint64) (r Retention, ok bool) {
	return Retention{int(seconds), int(records)}, 1 <= seconds && seconds <= MaxSeconds && 1 <= records && records <= MaxRecords
}

// IsDefault reports whether r is the retention of a zero Table.
func (r Retention) IsDefault() bool { return r == Retention{} || r == Retention{Default, Default} }

// A Record says which stream entry was created for a message.
type Record struct {
	Message string
	ID      snapshot.StreamID
}

// A Table is what one stream knows about its producers. The zero value has the default retention, and takes no further
// memory. Copies are made with Fork or Clone.
type Table struct {
	Added      uint64 // records that were ever added
	Duplicates uint64 // duplicate messages seen

	retention Retention // zero for the default
	queues    *queues   // nil without records
}

// IsZero reports whether the table equals the table of a new stream with the default retention.
func (t *Table) IsZero() bool { return *t == Table{} }

// Retention returns the retention in force.
func (t *Table) Retention() Retention { return cmp.Or(t.retention, Retention{Default, Default}) }

// SetRetention sets the retention, and reports whether that is a change. A change removes all records.
func (t *Table) SetRetention(r Retention) (changed bool) {
	if r.IsDefault() {
		r = Retention{}
	}
	if r == t.retention {
		return false
	}
	t.retention = r
	t.queues = nil
	return true
}

// Len returns the numbers of producers and of records.
func (t *Table) Len() (producers, records int) {
	if t.queues == nil {
		return 0, 0
	}
	return t.queues.byName.Len(), t.queues.inOrder.Len()
}

// Bytes estimates the memory of the records. The result depends on the contents alone.
func (t *Table) Bytes() int64 {
	if t.queues == nil {
		return 0
	}
	const treeBytes, perProducer, perRecord = 768, 128, 88
	producers, records := t.Len()
	return treeBytes + perProducer*int64(producers) + perRecord*int64(records) + t.queues.nameBytes
}

// Fork returns a writable table with the same contents, so that t stays unchanged for a view that still reads it. It takes constant time.
func (t *Table) Fork() Table {
	c := *t
	if t.queues != nil {
		c.queues = t.queues.fork()
	}
	return c
}

// Clone returns an independent copy. Unlike Fork, it only reads t.
func (t *Table) Clone() Table {
	c := *t
	if t.queues != nil {
		c.queues = t.queues.clone()
	}
	return c
}

// Find returns the ID of the entry that was created for a producer's message.
func (t *Table) Find(producer, message string) (id snapshot.StreamID, found bool) {
	if t.queues != nil {
		if r := t.queues.find(t.queues.producer(producer), message); r != nil {
			return r.ID, true
		}
	}
	return id, false
}

// Append adds records to a producer's queue, and removes the oldest records if the queue is full. A new record replaces any earlier
// record for the same message. Append does not update Added; the caller must do that.
func (t *Table) Append(producer string, records ...Record) {
	if len(records) == 0 {
		return
	}
	if t.queues == nil {
		t.queues = newQueues()
	}
	q := t.queues
	p := q.producer(producer)
	q.detach(p)
	for _, r := range records {
		if old := q.find(p, r.Message); old != nil {
			q.remove(&p, old)
		}
		q.push(&p, r)
		if p.records > t.Retention().Records {
			q.remove(&p, q.oldest(p))
		}
	}
	q.attach(p)
}

// deadline returns the expiry time of a record whose ID has the time ms. The result is rounded up to a whole second, so that expiry needs
// few log entries.
func (t *Table) deadline(ms uint64) int64 {
	const never = math.MaxInt64 / 2
	return ((int64(min(ms, never))+999)/1000 + int64(t.Retention().Seconds)) * 1000
}

// NextDeadline returns the time at which the next record expires, in ms since the epoch, or 0 if there are no records.
func (t *Table) NextDeadline() int64 {
	if t.queues == nil {
		return 0
	}
	p, _ := t.queues.byAge.Min()
	return t.deadline(p.since)
}

// ExpireStep is the maximum number of records that one call to Expire removes.
const ExpireStep = 250

// Expire removes records that have expired by now, at most ExpireStep of them, and returns how many it removed.
func (t *Table) Expire(now int64) (n int) {
	for n < ExpireStep && t.queues != nil && t.NextDeadline() <= now {
		q := t.queues
		p, _ := q.byAge.Min()
		q.detach(p)
		for ; n < ExpireStep && p.records > 0 && t.deadline(q.oldest(p).ID.MS) <= now; n++ {
			q.remove(&p, q.oldest(p))
		}
		q.attach(p)
		if q.byName.Len() == 0 {
			t.queues = nil
		}
	}
	return n
}

// Next returns the first producer whose name is at least minName, with its records oldest first. If there is no such producer, it returns
// no records.
func (t *Table) Next(minName string) (name string, records []Record) {
	if t.queues == nil {
		return "", nil
	}
	ordered.Ascend(t.queues.byName, producer{name: minName}, func(p producer) bool {
		name = p.name
		records = t.queues.recordsOf(p)
		return false
	})
	return name, records
}
