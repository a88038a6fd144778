package reader

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/server/internal/bigbuf"
)

// maxPages limits the number of pages per reply. With a filter that matches few keys, most pages are empty.
const maxPages = 16

// placeOf returns the place of a change's key in the order in which COPY returns keys.
func (r *Reader) placeOf(change *changefeed.Record) changefeed.Place {
	if r.order == nil {
		r.order = keyspace.New(r.Seed)
	}
	ref, _ := r.order.Find(change.Key)
	return changefeed.Place{DB: change.DB, Cursor: ref.Cursor()}
}

// copyPages emits the next pages of a COPY. The consumer must have caught up with all feeds.
func (r *Reader) copyPages() error {
	c := r.Cursor
	for pages := 0; ; pages++ {
		for c.place.DB < r.Databases && !r.Filter.Database(c.place.DB) {
			c.place = changefeed.Place{DB: c.place.DB + 1}
		}
		c.copying = c.place.DB < r.Databases
		if !c.copying || r.isFull() || pages == maxPages {
			return nil
		}
		done, err := r.copyPage()
		if !done {
			return err
		}
	}
}

// copyPage emits the next page, after the changes of its group that precede it. It drops the page if its slots have just moved.
func (r *Reader) copyPage() (done bool, err error) {
	c := r.Cursor
	page, err := r.Source.Page(c.place, r.Count-r.emitted)
	g := c.group(page.Group)
	if err != nil || g == nil || g.stage == added || g.offset > page.Offset {
		return false, err
	}
	if done, err := r.readUpTo(g, page.Offset, false); !done || g.offset != page.Offset {
		return false, err
	}
	changes, ok := joinInPlace(page.Frames)
	if !ok {
		return false, ErrUnreachable
	}
	if err := r.reserveFraming(changes, len(page.Frames)); err != nil { // either all changes are emitted, or none
		return false, err
	}
	unfreed := page.Frames
	for i := range changes {
		place := r.placeOf(&changes[i].Record)
		r.Emit(ID{Copy: true, Group: place.DB, Offset: place.Cursor}, &changes[i].Record)
		unfreed = bigbuf.FreeBefore(unfreed, changes[i].following)
	}
	r.emitted += len(changes)
	r.read += uint64(len(page.Frames))
	c.place = page.Next
	return true, nil
}

// A pageChange is a record that lies within its page.
type pageChange struct {
	changefeed.Record
	following []byte // the frames after it
}

// joinInPlace returns the records of a page. It overwrites each record's frames with their joined pieces, so it needs no copy. ok is false
// if the page is invalid.
func joinInPlace(frames []byte) (changes []pageChange, ok bool) {
	var joined []byte // nil between records
	for len(frames) > 0 {
		f, size := changefeed.NextFrame(frames)
		if size == 0 || f.First != (joined == nil) {
			return nil, false
		}
		frames = frames[size:]
		if f.First {
			joined = f.Piece
		} else {
			joined = append(joined, f.Piece...) // does not allocate: the capacity of joined extends over the rest of the page
		}
		if !f.Last {
			continue
		}
		change := pageChange{following: frames}
		if !change.Decode(joined) {
			return nil, false
		}
		changes = append(changes, change)
		joined = nil
	}
	return changes, joined == nil
}

// reserveFraming reserves the memory by which the changes of a page grow in the reply. Source.Page has reserved the rest.
func (r *Reader) reserveFraming(changes []pageChange, pageBytes int) error {
	const overhead = 96 // bytes, for the other fields of a change
	var framing int64
	for i := range changes {
		framing += int64(overhead + Framing(changes[i].Commands))
	}
	err := r.Memory.ReserveMoved(framing)
	if err == ErrMemory && len(changes) > 0 {
		e := NewNoRoom(changes[len(changes)-1].Key, int64(pageBytes)) // a large key ends its page
		e.Extra = framing
		return e
	}
	return err
}
