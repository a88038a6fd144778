package keyspace

import "github.com/redraftdb/redraft/fsm/arena"

// PrefetchBatch is how many keys are prefetched together.
const PrefetchBatch = 16

// Prefetcher loads what lookups of several keys need into the CPU cache.
//
// A lookup waits for main memory three times: for the table, for the key's place in it, and for the record. In a series of lookups,
// these waits add up. But the CPU can wait for many addresses at once if none depends on another, so a prefetcher takes the same step
// for all keys before it takes the next step. It changes nothing, and what it finds is discarded. The zero value is ready to use.
type Prefetcher struct {
	positions [PrefetchBatch]position
	cells     [PrefetchBatch]uint32
	n         int
	sum       int // sum of what was read, so that the compiler does not optimize the reads away
}

// Add adds a key, which need not exist. There is room for PrefetchBatch keys before a call to Load.
func (p *Prefetcher) Add(db *Database, key []byte) {
	p.positions[p.n] = db.positionOf(key)
	p.n++
}

// Load reads the memory that lookups of the added keys will read, and forgets the keys.
func (p *Prefetcher) Load(db *Database) {
	positions := p.positions[:p.n]
	cells := p.cells[:p.n]
	p.n = 0
	if db.keys == 0 {
		return
	}
	for _, at := range positions {
		p.sum += db.slots[at.slot].Len()
	}
	for _, at := range positions {
		p.sum += int(db.slots[at.slot].Touch(at.frag))
	}
	for i, at := range positions {
		cells[i] = db.slots[at.slot].First(at.frag)
	}
	var buf [PrefetchBatch]record
	records := buf[:0]
	for _, cell := range cells {
		if cell != 0 {
			records = append(records, db.recordAt(arena.Ref(cell)))
		}
	}
	p.loadRecords(records)
}

// loadRecords reads the first, the middle and the last byte of each record. That covers the cache lines of most records.
func (p *Prefetcher) loadRecords(records []record) {
	for _, r := range records {
		p.sum += int(r[0]) + int(r[len(r)/2]) + int(r[len(r)-1])
	}
}
