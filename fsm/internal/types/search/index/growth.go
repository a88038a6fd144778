package index

import (
	"hash/crc32"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// This file estimates how much memory indexing needs, before it is allocated. Writes are rejected based on these figures, so they
// may change only with the feature level.

const (
	bytesPerTerm = 256 // memory for one term: in a column, in a record, and temporarily while the text is read
	valueCopies  = 3   // copies of an indexed value: in a column, in a record, and while it is read
)

// WorstGrowth is roughly the most memory that a field needs for each byte of its value. The worst case is one term per byte: each byte
// may be a tag, or every two bytes may be a word that also has a stem.
const WorstGrowth = bytesPerTerm + valueCopies

// recordWithin reads all fields into a new record. If that record would be more than room bytes larger than old, it returns no record,
// and fits is false. old may be nil. A key that cannot be indexed with any amount of memory needs no room: fits is true, and err says why
// the key has failed.
func (r *reader) recordWithin(key string, old *record, room int64) (updated *record, fits bool, err error) {
	const smallChange = 64 << 10 // bytes always allowed, so that a new TTL or a deleted field cannot remove a document
	var oldTerms, oldBytes int64
	if old != nil {
		room = max(room, smallChange)
		oldBytes = old.bytes()
		for _, c := range old.cells {
			oldTerms += int64(c.terms.Len())
		}
	}
	r.maxKept = min(MaxTerms, oldTerms+room/bytesPerTerm)
	updated, err = r.record(key, len(r.def.Fields), old)
	if r.quota.keptTerms.Reached {
		// The terms don't fit. Read the key again without keeping them, to find out whether it could be indexed at all.
		r.checkOnly = true
		_, err = r.record(key, len(r.def.Fields), nil)
		r.vectors = nil
		return nil, err != nil, err
	}
	if updated != nil && updated.bytes()-oldBytes+r.newVectorBytes(old) > room {
		r.vectors = nil
		return nil, false, nil
	}
	return updated, true, err
}

// newVectorBytes returns the size of the vectors that were read for fields in which old has none.
func (r *reader) newVectorBytes(old *record) (bytes int64) {
	for i := range r.def.Fields {
		if f := &r.def.Fields[i]; f.Kind == schema.Vector && old.cell(i).state != present {
			bytes += int64(len(r.vectors[i]) * f.Vector.BlobSize())
		}
	}
	return bytes
}

// EstimateKey returns roughly how many bytes are needed to index a copy of a stored key. If the copy does not fit in room bytes,
// EstimateKey stops counting, and returns a number greater than room.
func (x *Index) EstimateKey(db *keyspace.Database, key []byte, room int64, ctx *call.Context) int64 {
	r, ok := newReader(x.def, db, key)
	if !ok {
		return 0
	}
	r.basic = ctx.State.Level < call.LevelProduction
	_, fits, err := r.recordWithin(string(key), nil, room)
	ctx.SpendUnchecked(r.work)
	ctx.Spend(int64(len(x.columns)))
	if !fits {
		return max(room, 0) + 1
	}
	if err != nil {
		return 0
	}
	return estimate(r.quota.keptTerms.Used, r.quota.bytes.Used)
}

// EstimateFields returns roughly how many bytes are needed to index the fields of a hash. In args, each value follows the name of its
// field.
func (x *Index) EstimateFields(args [][]byte, m module.Meter) int64 {
	var terms, bytes int64
	for i := range x.def.Fields {
		f := &x.def.Fields[i]
		m.Spend(int64(len(args) * (1 + len(f.Identifier)/call.BytesPerUnit)))
		for j := 1; j < len(args); j++ {
			if string(args[j-1]) == f.Identifier {
				terms += countTerms(x.def, f, args[j], m)
				bytes += int64(len(args[j]))
			}
		}
	}
	return estimate(terms, bytes)
}

// EstimateDump is like EstimateFields, but for arguments that contain a serialized value. It counts all words in the arguments as if they
// were in one TEXT field, unless the index has only VECTOR fields.
func (x *Index) EstimateDump(args [][]byte, m module.Meter) int64 {
	kinds := kindsOf(x.def, m)
	var terms, bytes int64
	for _, arg := range args {
		if kinds.termsPerWord > 0 || kinds.numeric {
			terms += countTerms(x.def, &schema.Field{Kind: schema.Text}, arg, m)
		}
		bytes += int64(len(arg))
	}
	return estimate(terms, bytes)
}

func estimate(terms, bytes int64) int64 {
	return bytesPerTerm*min(terms, MaxTerms) + valueCopies*min(bytes, MaxBytes)
}

// countTerms returns roughly how many terms a value has.
func countTerms(def *schema.Definition, f *schema.Field, value []byte, m module.Meter) int64 {
	if f.NoIndex || (f.Kind != schema.Text && f.Kind != schema.Tag) {
		return 1
	}
	value = value[:min(len(value), MaxBytes)]
	m.Spend(workWord + int64(len(value)))
	distinct := newSketch(len(value))
	if f.Kind == schema.Tag {
		splitTags(f, string(value), distinct.add)
		return distinct.count
	}
	distinct.addWords(def, value, m)
	return termsPerWord(f) * distinct.count
}

// termsPerWord returns how many terms a word of a TEXT field may have: itself, its stem and its sound.
func termsPerWord(f *schema.Field) (n int64) {
	n = 1
	if !f.NoStem {
		n++
	}
	if f.Phonetic != "" {
		n++
	}
	return n
}

// A sketch estimates the number of distinct terms by counting their distinct hashes, which takes little memory. Collisions make the count
// a few percent too low.
type sketch struct {
	count   int64
	seen    []byte // a bit for each hash
	scratch []byte
}

// newSketch returns a sketch for the terms in size bytes of text.
func newSketch(size int) *sketch { return &sketch{seen: make([]byte, min(size, MaxBytes)|1)} }

func (s *sketch) add(term string) {
	s.scratch = append(s.scratch[:0], term...)
	hash := crc32.ChecksumIEEE(s.scratch) % uint32(8*len(s.seen))
	if bit := byte(1) << (hash % 8); s.seen[hash/8]&bit == 0 {
		s.seen[hash/8] |= bit
		s.count++
	}
}

func (s *sketch) addWords(def *schema.Definition, value []byte, m module.Meter) {
	words, work := def.Words(string(value), def.Language)
	m.Spend(work)
	for w := range words {
		s.add(w.Term)
	}
}
