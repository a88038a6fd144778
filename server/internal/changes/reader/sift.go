package reader

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/glob"
)

// Feeds is the part of a Source that Sift needs.
type Feeds interface {
	Head(group int, confirm bool) (changefeed.Head, error)
	Frames(group int, offset uint64) ([]byte, error)
}

// A Waiter is a consumer that has nothing to read until a change passes its filter.
type Waiter struct {
	// Woken is set when the consumer has to read for itself. It may find nothing.
	Woken bool

	cursor  *Cursor
	filter  Filter
	prefix  []byte // of all keys that match the pattern
	joins   bool
	usersAt uint64
	work    int // in the current call of Sift; see maxSiftWork
}

// Waiter returns the consumer as a Waiter, after Read has reported that it waits. Sift moves cursor, which must be equal to r.Cursor. usersAt
// is the index of the ACL users from which r.Filter was made. The result is nil if sifting would not help, because the consumer wants every
// change, or is in the middle of a unit or a copy.
func (r *Reader) Waiter(cursor *Cursor, usersAt uint64) *Waiter {
	f := r.Filter
	wantsAll := f.DB == AllDatabases && f.Pattern == nil && f.Readable == nil
	if wantsAll || cursor.Status() != Behind {
		return nil
	}
	prefix := f.Pattern
	if i := bytes.IndexAny(prefix, `*?[\`); i >= 0 {
		prefix = prefix[:i]
	}
	return &Waiter{cursor: cursor, filter: f, prefix: prefix, joins: r.Joins, usersAt: usersAt}
}

// Limits on what one call of Sift does for a waiter. Beyond them the waiter is woken, and reads for itself without delaying the others.
const (
	maxSiftWork  = 10_000  // a record counts 1, and so does each step of matching its key
	maxSiftBytes = 4 << 20 // of new records in one group
)

// mustWake reports whether Reader.Read might do more with a record than skip it, or whether the waiter has used up its work.
func (w *Waiter) mustWake(r *changefeed.Record) bool {
	f := &w.filter
	w.work++
	switch {
	case w.work > maxSiftWork:
		return true
	case r.Kind == changefeed.End:
		return w.joins
	case !r.Kind.HasKey():
		return true
	case !bytes.HasPrefix(r.Key, w.prefix) || (f.DB != AllDatabases && f.DB != r.DB):
		return false
	}
	w.work += len(r.Key)
	switch {
	case w.work > maxSiftWork:
		return true
	case f.Readable != nil && !f.Readable.Key(r.DB, r.Key):
		return false
	case f.Pattern == nil:
		return true
	}
	matches, tries := glob.MatchWithin(f.Pattern, r.Key, maxSiftWork-w.work)
	w.work += tries
	return matches || w.work > maxSiftWork
}

// Sift reads the new records once for all waiters. It moves each waiter's cursor past the units that it does not want, and wakes the waiter
// at anything else: a change that it may want, a marker, an error, or new ACL users. So only Reader.Read has to know the rules for those.
func Sift(feeds Feeds, waiters []*Waiter) {
	var groups []int
	for _, w := range waiters {
		w.work = 0
		for _, g := range w.cursor.groups {
			if g.stage != added && !slices.Contains(groups, g.number) {
				groups = append(groups, g.number)
			}
		}
	}
	for _, number := range groups {
		siftGroup(feeds, number, waiters)
	}
}

// A groupWaiter is a waiter in the feed of one group.
type groupWaiter struct {
	*Waiter
	at *progress
}

// A sweep reads the new records of one group.
type sweep struct {
	ahead   []groupWaiter // those whose offsets the sweep has not reached, ordered by offset
	reached []groupWaiter // those that it has reached, and that have wanted nothing since
	unit    progress      // the offset and the history at which the current unit begins
}

func siftGroup(feeds Feeds, number int, waiters []*Waiter) {
	h, err := feeds.Head(number, false)
	p := sweep{ahead: make([]groupWaiter, 0, len(waiters)), reached: make([]groupWaiter, 0, len(waiters))}
	for _, w := range waiters {
		switch g := w.cursor.group(number); {
		case w.Woken || g == nil || g.stage == added:
		case err != nil || !h.On || g.offset < h.Start || h.UsersAt > w.usersAt, g.offset+maxSiftBytes < h.End:
			w.Woken = true
		case g.offset < h.End:
			p.ahead = append(p.ahead, groupWaiter{w, g})
		}
	}
	if len(p.ahead) == 0 {
		return
	}
	slices.SortFunc(p.ahead, func(a, b groupWaiter) int { return cmp.Compare(a.at.offset, b.at.offset) })
	stream := records{offset: p.ahead[0].at.offset, memory: noMemory{},
		fetch: func(offset uint64) ([]byte, error) { return feeds.Frames(number, offset) }}
	var record changefeed.Record
	for err == nil && len(p.ahead)+len(p.reached) > 0 && stream.offset < h.End {
		err = stream.begin(&record)
		if err == nil {
			p.offer(&record, stream.start)
			err = stream.skip()
		}
	}
	intact := err == nil && stream.offset == h.End && stream.history == h.History
	if intact {
		p.unit = progress{offset: h.End, history: h.History}
	}
	for _, f := range p.reached {
		p.leave(f)
		f.Woken = !intact
	}
	for _, f := range p.ahead {
		f.Woken = true
	}
}

// offer shows the waiters the record at an offset, and wakes those that may want it.
func (p *sweep) offer(r *changefeed.Record, offset uint64) {
	if r.Back == 0 {
		p.unit = progress{offset: offset, history: r.History}
	}
	for ; len(p.ahead) > 0 && p.ahead[0].at.offset <= offset; p.ahead = p.ahead[1:] {
		f := p.ahead[0]
		beginsHere := f.at.offset == offset && r.Back == 0 && f.at.continuesIn(r.History)
		if beginsHere {
			p.reached = append(p.reached, f)
		} else {
			f.Woken = true
		}
	}
	staying := p.reached[:0]
	for _, f := range p.reached {
		if f.mustWake(r) {
			p.leave(f)
			f.Woken = true
			continue
		}
		if r.Transaction.Serial != 0 && !f.joins { // as in Reader.showsMarks
			f.cursor.joinsAfter = max(f.cursor.joinsAfter, r.Transaction.Serial)
		}
		staying = append(staying, f)
	}
	p.reached = staying
}

// leave moves the cursor of a waiter to the start of the current unit.
func (p *sweep) leave(f groupWaiter) {
	f.at.offset = p.unit.offset
	f.at.history = p.unit.history
}

// noMemory is the Memory of Sift, which needs none except for a key that is longer than a frame.
type noMemory struct{}

func (noMemory) Reserve(int64) error      { return ErrMemory }
func (noMemory) ReserveMoved(int64) error { return ErrMemory }
func (noMemory) Scarce() bool             { return true }
