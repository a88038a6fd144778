package catalog

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// buildWork is the work after which Build stops, in units: about 2 ms. All clients wait meanwhile.
const buildWork = 100_000

// updateWork is the work after which Update gives up, in units: about 10 s.
const updateWork = 500_000_000

// A scan visits the keys of the database in their canonical order.
type scan struct {
	running bool
	cursor  uint64
	visited uint64 // number of keys
}

// KeyChanged notes that a key has changed, or is about to. Update must follow before the indexes are read or saved.
func (c *Catalog) KeyChanged(key []byte) {
	if len(c.indexes) > 0 {
		c.note(key)
	}
}

func (c *Catalog) note(key []byte) {
	repeated := len(c.changed) > 0 && bytes.Equal(c.changed[len(c.changed)-1], key)
	if !repeated && slices.ContainsFunc(c.indexes, func(x *Index) bool { return x.Definition().Covers(key) }) {
		c.changed = append(c.changed, bytes.Clone(key))
	}
}

// Outdated reports whether Update has something to do.
func (c *Catalog) Outdated() bool { return len(c.changed) > 0 }

// Update indexes the keys that have changed, and returns its work.
//
// The keys cannot be changed back, and one command can change many large ones that are in many indexes. So after updateWork, each index that
// is still behind is emptied, and built again in steps. Its searches wait meanwhile, but the other commands do not.
func (c *Catalog) Update(db *keyspace.Database) (work int64) { return c.updateWithin(db, updateWork) }

func (c *Catalog) updateWithin(db *keyspace.Database, limit int64) (work int64) {
	if !c.Outdated() {
		return 0
	}
	for _, x := range c.indexes {
		for _, key := range c.changed {
			if work > limit && x.Definition().Covers(key) {
				x.rebuild(db)
				break
			}
			work += x.update(db, key)
		}
	}
	c.changed = nil
	return work
}

func (x *Index) update(db *keyspace.Database, key []byte) (work int64) {
	if x.Definition().Covers(key) {
		work = x.Update(db, key)
	}
	return work + int64(len(x.Definition().Prefixes))
}

// Estimate returns the work of Update for a typical document with a key.
func (c *Catalog) Estimate(key []byte) (work int64) {
	const perField, perGraph = 100, 20_000
	for _, x := range c.indexes {
		def := x.Definition()
		if work += int64(len(def.Prefixes)); !def.Covers(key) {
			continue
		}
		for i := range def.Fields {
			if work += perField; def.Fields[i].Kind == schema.Vector && def.Fields[i].Vector.Algorithm != vector.Flat {
				work += perGraph
			}
		}
	}
	return work
}

// Building reports whether the index still lacks keys that existed before it was defined or altered.
func (x *Index) Building() bool { return x.scan.running }

// Progress returns which part of the scan is done. It is 1 only if the index is complete.
func (x *Index) Progress(db *keyspace.Database) float64 {
	if !x.Building() {
		return 1
	}
	return float64(x.scan.visited) / float64(max(x.scan.visited+1, uint64(db.Stored())))
}

// Building reports whether Build has something to do.
func (c *Catalog) Building() bool { return slices.ContainsFunc(c.indexes, (*Index).Building) }

// Build advances the scans by a bounded step, and returns its work. They share the step, so a small index need not wait for a large one.
func (c *Catalog) Build(db *keyspace.Database) (work int64) {
	running := slices.DeleteFunc(slices.Clone(c.indexes), func(x *Index) bool { return !x.Building() })
	for _, x := range running {
		if work < 2*buildWork { // one key may take more than a share
			work += x.build(db, buildWork/int64(len(running)))
		}
	}
	return work
}

func (x *Index) build(db *keyspace.Database, limit int64) (work int64) {
	for s := &x.scan; s.running && work < limit; s.running = s.cursor != 0 {
		s.cursor = db.ScanStored(s.cursor, func(ref keyspace.Ref) {
			s.visited++
			work += call.WorkKey + x.update(db, db.Key(ref))
		})
	}
	return work
}

// Rebuild empties all indexes, because db has replaced their database. If it has keys, the scans begin again.
func (c *Catalog) Rebuild(db *keyspace.Database) {
	c.changed = nil
	for _, x := range c.indexes {
		x.rebuild(db)
	}
}

func (x *Index) rebuild(db *keyspace.Database) {
	x.Index, x.scan = index.New(x.Definition()), scan{running: db.Stored() > 0}
}
