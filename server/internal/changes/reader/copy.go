package reader

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// maxPages limits the pages of one reply. Those of a filter that matches few keys are empty.
const maxPages = 16

// placeOf returns the place of a change's key in the order of the copy.
func (r *Reader) placeOf(change *changefeed.Record) changefeed.Place {
	if r.order == nil {
		r.order = keyspace.New(r.Seed)
	}
	ref, _ := r.order.Find(change.Key)
	return changefeed.Place{DB: change.DB, Cursor: ref.Cursor()}
}

// copyPages continues the copy of a consumer that has caught up.
func (r *Reader) copyPages() error {
	c := r.Cursor
	for pages := 0; ; pages++ {
		for c.place.DB < r.Databases && !r.Filter.Database(c.place.DB) {
			c.place = changefeed.Place{DB: c.place.DB + 1}
		}
		if c.copying = c.place.DB < r.Databases; !c.copying || r.isFull() || pages == maxPages {
			return nil
		}
		if done, err := r.copyPage(); !done {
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
	in := records{frames: page.Frames, memory: r.Memory, fetch: func(uint64) ([]byte, error) { return nil, ErrMissing }}
	var changes []changefeed.Record // all or none are emitted
	for len(in.frames) > 0 {
		var change changefeed.Record
		err := in.begin(&change)
		if err == nil {
			err = in.finish(&change)
		}
		if err == ErrMissing {
			return false, ErrUnreachable
		} else if err != nil {
			return false, err
		}
		changes = append(changes, change)
	}
	for i := range changes {
		place := r.placeOf(&changes[i])
		r.Emit(ID{Copy: true, Group: place.DB, Offset: place.Cursor}, &changes[i])
	}
	r.emitted, r.read, c.place = r.emitted+len(changes), r.read+in.offset, page.Next
	return true, nil
}
