package keyspace

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/table"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// View is a database as it was when Freeze was called. It can be read without a lock while the database changes, because the memory that
// it sees is neither modified nor freed until the view is released. A View belongs to one goroutine.
type View struct {
	db            *Database
	pin           *value.Pin
	cells         arena.Reader
	slots         []table.Table
	objects       objects
	keys, expires int
	omitted       slots.Set // Write leaves these out

	// Progress, if not nil, is called by Write from time to time with the number of keys that it has written since the last call.
	Progress func(keys int)
}

// Freeze returns a view of the database. It copies the roots of the tables and nothing else. A database may have any number of
// views, which may be released in any order. Other goroutines may read the database during the call, but must not freeze it.
func (db *Database) Freeze() *View {
	return &View{
		db:      db,
		pin:     db.mem.Pin(),
		cells:   db.mem.Arena.Frozen(),
		slots:   slices.Clone(db.slots),
		objects: objects{items: db.objects.items, hadLinked: db.objects.hadLinked},
		keys:    db.keys,
		expires: db.storedExpires(),
	}
}

// FreezeVisible is like Freeze, but for a view without the hidden slots.
func (db *Database) FreezeVisible() *View {
	v := db.Freeze()
	if db.partition != nil {
		v.omitted = db.partition.hidden
		v.keys = db.Len()
		v.expires = db.Expires()
	}
	return v
}

// FreezeReadable is like Freeze, but also returns the view as a Database for commands that only read. That Database is valid until
// the view is released. It has keys, values and their counts. It cannot be changed, measure its memory, or search for deadlines.
func (db *Database) FreezeReadable() (*View, *Database) {
	v := db.Freeze()
	frozen := &Database{mem: value.NewMemory(v.cells.Arena(), db.mem.Seed), slots: v.slots, blocks: db.blocks, keys: db.keys,
		objects: v.objects, deadlines: ordered.Copy(db.deadlines), tags: db.tags.freeze()}
	if db.partition != nil {
		frozen.partition = new(*db.partition)
		frozen.partition.parked = ordered.Copy(db.partition.parked)
	}
	return v, frozen
}

// Release ends the view and frees up to limit of the cells and objects that were kept for it. The caller must repeat the call until it
// returns false. Release changes the database, so nobody may read the database at the same time.
func (v *View) Release(limit int) (more bool) {
	return v.db.mem.Unpin(v.pin, limit, v.db.objects.release) || v.db.compactStrings()
}

// Write writes the keys in canonical order, in the RDB version of out.
func (v *View) Write(out *snapshot.Writer) {
	out.ResizeDB(uint64(v.keys), uint64(v.expires))
	var cells value.Cells = v.cells
	var prefetcher Prefetcher
	batch := make([]record, 0, PrefetchBatch)
	writeBatch := func() {
		prefetcher.loadRecords(batch)
		for _, r := range batch {
			writeKey(out, &v.objects, cells, r)
		}
		batch = batch[:0]
	}
	for i := range v.slots {
		if v.omitted.Has(i) {
			continue
		}
		v.slots[i].Scan(0, func(_, cell uint32) bool {
			batch = append(batch, record(v.cells.Bytes(arena.Ref(cell))))
			if len(batch) == cap(batch) {
				writeBatch()
			}
			return true
		})
		writeBatch()
		if written := v.slots[i].Len(); written > 0 && v.Progress != nil {
			v.Progress(written)
		}
	}
}

func writeKey(out *snapshot.Writer, o *objects, cells value.Cells, r record) {
	if at := r.Deadline(); at != 0 {
		out.ExpireMS(at)
	}
	c := o.load(r)
	codecOf(r.Type()).write(out, o.keyOf(r), c, cells)
	if c.encoding.expiring() && out.IsSnapshot() {
		writeFieldDeadlines(out, c, cells)
	}
}
