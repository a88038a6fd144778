package catalog

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// buildWork is the number of units of work after which Build stops: about 2 ms. All clients wait while Build runs.
const buildWork = 100_000

// updateWork is the number of units of work after which Update gives up: about 10 s.
const updateWork = 500_000_000

// A scan visits the keys of the database in their canonical order.
type scan struct {
	running bool
	cursor  uint64
	visited uint64 // number of keys
}

// willVisit reports whether the scan has yet to reach a key.
func (s scan) willVisit(db *keyspace.Database, key []byte) bool {
	ref, found := db.Find(key)
	return s.running && found && ref.Cursor() >= s.cursor
}

// Limits are the rules for a call of Update or Build. They must be the same on all nodes.
type Limits struct {
	Room  int64  // bytes by which the indexes may grow
	Level uint64 // the feature level
}

// countsOverhead reports whether the reported work includes comparing keys with prefixes, and emptying indexes. Earlier feature levels
// count only some of that work.
func (l Limits) countsOverhead() bool { return l.Level >= call.LevelProduction }

// BeginEntry discards work that no Update has reported yet. A node that has just loaded a snapshot does not know of that work, and all
// nodes must count the same.
func (c *Catalog) BeginEntry() { c.overhead = 0 }

// KeyChanged notes that a key has changed, or is about to. Update must follow before the indexes are read or saved.
func (c *Catalog) KeyChanged(key []byte) {
	if len(c.indexes) > 0 {
		c.note(key)
	}
}

func (c *Catalog) note(key []byte) {
	var work int64
	c.covering, work = c.prefixes.appendCovering(c.covering[:0], key)
	c.overhead += work
	repeated := len(c.changed) > 0 && bytes.Equal(c.changed[len(c.changed)-1], key)
	if !repeated && len(c.covering) > 0 {
		c.changed = append(c.changed, bytes.Clone(key))
	}
	clear(c.covering)
	c.covering = c.covering[:0]
}

// Covering returns the indexes that cover a key, sorted by name, and the work of finding them. c must not be a frozen copy.
func (c *Catalog) Covering(key []byte) (_ []*Index, work int64) {
	if len(c.indexes) == 0 {
		return nil, 0
	}
	found, work := c.prefixes.appendCovering(nil, key)
	return distinct(found), work
}

// Outdated reports whether Update has something to do.
func (c *Catalog) Outdated() bool { return len(c.changed) > 0 || c.overhead > 0 }

// Update indexes the keys that have changed, and returns the work done.
//
// The changes cannot be undone, and one command can change many large keys that are in many indexes. So once the work exceeds
// updateWork, each index that is still out of date is emptied and rebuilt in steps. Searches on it wait, but other commands do not.
func (c *Catalog) Update(db *keyspace.Database, l Limits) (work int64) {
	if len(c.changed) > 0 {
		work = c.updateWithin(db, l, updateWork)
	}
	if l.countsOverhead() {
		work += c.overhead
	}
	c.overhead = 0
	return work
}

func (c *Catalog) updateWithin(db *keyspace.Database, l Limits, maxWork int64) (work int64) {
	p := pass{catalog: c, db: db, Limits: l}
	indexes, keysOf := c.indexes, func(*Index) [][]byte { return c.changed }
	if l.countsOverhead() { // earlier levels count work for each key in each index
		indexes, keysOf = c.changesByIndex()
	}
	for _, x := range indexes {
		for _, key := range keysOf(x) {
			if p.work > maxWork && x.Definition().Covers(key) {
				c.RebuildIndex(x, db)
				break
			}
			fits := p.update(x, key)
			if !fits && !x.scan.willVisit(db, key) {
				c.setScan(x, scan{running: true})
			}
		}
	}
	c.changed = nil
	return p.work
}

// changesByIndex returns the indexes that cover a changed key, sorted by name, and a function that lists those keys.
func (c *Catalog) changesByIndex() (indexes []*Index, keysOf func(*Index) [][]byte) {
	keys := map[*Index][][]byte{}
	for _, key := range c.changed {
		covering, _ := c.Covering(key) // note has counted the work
		for _, x := range covering {
			if keys[x] == nil {
				indexes = append(indexes, x)
			}
			keys[x] = append(keys[x], key)
		}
	}
	return distinct(indexes), func(x *Index) [][]byte { return keys[x] }
}

// A pass is one call of Update or Build. Its Room shrinks as the indexes grow.
type pass struct {
	Limits
	catalog *Catalog
	db      *keyspace.Database
	work    int64
}

// update indexes a key if x covers it. It returns false if there is no room.
func (p *pass) update(x *Index, key []byte) (fits bool) {
	if p.countsOverhead() {
		p.work += x.sizes.workMatching(key)
	} else {
		p.work += x.sizes.prefixes
	}
	if !x.Definition().Covers(key) {
		return true
	}
	x.own()
	work, fits := x.UpdateWithin(p.db, key, p.Room, p.Level)
	if x.IsTemporary() && x.Has(key) {
		x.NoteUse()
	}
	p.work += work
	p.Room -= p.catalog.resized(x)
	return fits
}

// Estimate returns the work of Update for a typical document in the index.
func (x *Index) Estimate() (work int64) {
	const perField, perGraph = 100, 20_000
	def := x.Definition()
	for i := range def.Fields {
		work += perField
		if def.Fields[i].Kind == schema.Vector && def.Fields[i].Vector.Algorithm != vector.Flat {
			work += perGraph
		}
	}
	return work
}

// setScan changes the scan of x, and keeps c.building current.
func (c *Catalog) setScan(x *Index, s scan) {
	if x.Building() {
		c.building--
	}
	x.scan = s
	if x.Building() {
		c.building++
	}
}

// Building reports whether the index is incomplete, that is, whether its scan is running. A scan starts when the index is created, altered
// or rebuilt, or when a key has been left out for lack of memory.
func (x *Index) Building() bool { return x.scan.running }

// Progress returns what fraction of the scan is done. It is 1 only if the index is complete.
func (x *Index) Progress(db *keyspace.Database) float64 {
	if !x.Building() {
		return 1
	}
	return float64(x.scan.visited) / float64(max(x.scan.visited+1, uint64(db.Stored())))
}

// Building reports whether Build has something to do.
func (c *Catalog) Building() bool { return c.building > 0 }

// A Stall names an index whose scan cannot advance, and the key for which there is no room.
type Stall struct{ Index, Key string }

// Build advances the scans by a bounded step, and returns the work done. The step is divided among the scans, so a small index need not
// wait for a large one. Build skips the indexes named in skip. If any scan reaches a key for which there is no room, Build also returns the
// first such Stall.
func (c *Catalog) Build(db *keyspace.Database, l Limits, skip ...string) (work int64, firstStall *Stall) {
	p := pass{catalog: c, db: db, Limits: l}
	running := c.Incomplete(skip)
	for _, x := range running {
		if p.work < 2*buildWork { // a single key may exceed an index's share, so bound the total too
			stall := p.build(x, buildWork/int64(len(running)))
			firstStall = cmp.Or(firstStall, stall)
		}
	}
	return p.work, firstStall
}

// Incomplete returns the indexes that are being built, except those named in skip.
func (c *Catalog) Incomplete(skip []string) []*Index {
	return slices.DeleteFunc(slices.Clone(c.indexes), func(x *Index) bool {
		return !x.Building() || slices.Contains(skip, x.Definition().Name)
	})
}

func (p *pass) build(x *Index, share int64) (stall *Stall) {
	for end := p.work + share; stall == nil && x.scan.running && p.work < end; {
		visited := x.scan.visited
		cursor := p.db.ScanStored(x.scan.cursor, func(ref keyspace.Ref) {
			visited++
			p.work += call.WorkKey
			if stall != nil {
				return
			}
			fits := p.update(x, p.db.Key(ref))
			if !fits {
				stall = &Stall{Index: x.Definition().Name, Key: string(p.db.Key(ref))}
			}
		})
		if stall == nil {
			p.catalog.setScan(x, scan{running: cursor != 0, cursor: cursor, visited: visited})
		}
	}
	return stall
}

// Rebuild empties all indexes. It is called when db has replaced the database that they covered. If db has keys, the scans restart.
func (c *Catalog) Rebuild(db *keyspace.Database) {
	c.changed = nil
	for _, x := range c.indexes {
		c.RebuildIndex(x, db)
	}
}

// RebuildIndex empties one index, and restarts its scan.
func (c *Catalog) RebuildIndex(x *Index, db *keyspace.Database) {
	x.Index = index.New(x.Definition())
	c.setScan(x, scan{running: db.Stored() > 0})
	c.overhead += call.WorkStore * (1 + x.sizes.fields)
	c.resized(x)
}
