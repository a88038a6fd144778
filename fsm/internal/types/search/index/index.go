// Package index keeps a search index in sync with the keys of a database, and evaluates queries on it.
//
// A key that an index covers is a document, and has a small number, its id. The index is a table with a record for each document
// and a column for each field of the definition. A cell lists the terms that one document has in one field. Words, tags, numbers
// and points are all terms (terms.go). A column maps each term back to its documents, or holds the vectors of a VECTOR field.
//
// [Index.Update] reads a key into a new record (read.go), and applies the difference from the old record to the columns.
// [Index.Search] gets a set of ids for each node of a query from the columns (match.go). It uses the records for positions
// (positions.go) and scores (score.go). If only the best hits are needed, it skips the documents that cannot be among them (best.go).
//
// An index is replicated state. A record depends only on its key's content, so a snapshot needs little more than the ids (save.go). It
// stores the rest only to save time (cache.go). An index that is loaded from a snapshot gives the same results, counts the same work and
// reports the same Bytes as the original.
package index

import (
	"iter"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// An Index holds the documents of one definition. Update and Extend must run alone. The other methods may run in parallel, but only
// one Freeze at a time.
type Index struct {
	def       *schema.Definition
	documents documents
	columns   []column        // one for each field
	texts     []*schema.Field // def.TextFields()
	failures  failures
}

// A column finds documents by one field.
type column struct {
	terms   *posting.Table
	missing *posting.Table // a set: with INDEXMISSING, the documents without the field
	vectors *vector.Index  // nil for other kinds
}

// soleTerm is the only term of a table that serves as a set.
const soleTerm = ""

// New returns an index without documents.
func New(def *schema.Definition) *Index {
	x := &Index{
		documents: newDocuments(),
		failures:  failures{byKey: ordered.NewMap[string, failure]()},
	}
	x.Extend(def)
	return x
}

// Extend replaces the definition with def, which must have the same fields, and may have more. A document gains the new fields
// at its next Update.
func (x *Index) Extend(def *schema.Definition) {
	for _, f := range def.Fields[len(x.columns):] {
		c := column{terms: posting.NewTable(), missing: posting.NewTable()}
		if f.Kind == schema.Vector {
			c.vectors = vector.New(f.Vector)
		}
		x.columns = append(x.columns, c)
	}
	x.def = def
	x.texts = def.TextFields()
}

// Definition returns the definition of the index.
func (x *Index) Definition() *schema.Definition { return x.def }

// Len returns the number of documents, including hidden and expired ones.
func (x *Index) Len() int { return x.documents.ids.Len() }

// Has reports whether a key is a document.
func (x *Index) Has(key []byte) bool {
	_, ok := ordered.Lookup(x.documents.ids, string(key))
	return ok
}

// Keys returns the keys of all documents in order. The index must not change meanwhile.
func (x *Index) Keys() iter.Seq[string] {
	return func(yield func(string) bool) {
		ordered.ScanMap(x.documents.ids, func(key string, _ uint32) bool { return yield(key) })
	}
}

// Freeze returns a copy that other goroutines may read while x changes. The copy must not be changed. The time that Freeze takes depends
// only on the number of fields.
func (x *Index) Freeze() *Index {
	frozen := &Index{def: x.def, documents: x.documents.freeze(), columns: slices.Clone(x.columns), texts: x.texts, failures: x.failures}
	frozen.failures.byKey = ordered.CopyMap(x.failures.byKey)
	for i := range frozen.columns {
		c := &frozen.columns[i]
		c.terms = c.terms.Freeze()
		c.missing = c.missing.Freeze()
		if c.vectors != nil {
			c.vectors = c.vectors.Freeze()
		}
	}
	return frozen
}

// Update brings the index in sync with a key as db stores it, even if it is hidden or has expired. It must be called after each
// change to a key or its deadlines. A key that cannot be indexed is not a document, and counts as a failure in Stats. Update
// returns the work that it has done, which is bounded by the limits on a document.
func (x *Index) Update(db *keyspace.Database, key []byte) (work int64) {
	work, _ = x.UpdateWithin(db, key, math.MaxInt64, call.NewestLevel)
	return work
}

// UpdateWithin is like Update, but follows the rules of a feature level, and may use only room more bytes of memory. If the key needs more
// than that, it is removed from the index, and fits is false.
func (x *Index) UpdateWithin(db *keyspace.Database, key []byte, room int64, level uint64) (work int64, fits bool) {
	if !x.def.Covers(key) {
		return 1, true
	}
	if level >= call.LevelProduction {
		work = x.addLayers()
	}
	name := string(key)
	id, old := x.documents.find(name)
	var updated *record
	var err error
	r, ok := newReader(x.def, db, key)
	r.basic = level < call.LevelProduction
	if ok {
		ok, err = r.passesFilter(name)
	}
	fits = true
	if ok {
		updated, fits, err = r.recordWithin(name, old, room)
	}
	x.failures.set(name, r.failureOf(err))
	work += 2*posting.WorkSeek + int64(len(key)/call.DigitsPerUnit) + r.work
	if old == nil && updated == nil {
		return work, fits
	}
	if old == nil {
		id = x.documents.newID()
	}
	return work + x.replaceVectors(id, old, r.vectors) + x.replace(id, old, updated), fits
}

// addLayers calls vector.Index.AddLayers for each vector field, and returns the work that it has done.
func (x *Index) addLayers() (work int64) {
	for _, c := range x.columns {
		if c.vectors != nil {
			work += c.vectors.AddLayers()
		}
	}
	return work
}

// replaceVectors replaces the vectors of a document. vectors maps the position of a field to the field's new vectors. old may be nil.
func (x *Index) replaceVectors(id uint32, old *record, vectors map[int][]vector.Vector) (work int64) {
	var fields []int // the fields in which the document has or had vectors
	for i, c := range x.columns {
		if c.vectors != nil && (vectors[i] != nil || old.cell(i).state == present) {
			fields = append(fields, i)
		}
	}
	for _, i := range fields {
		work += x.columns[i].vectors.Set(id, vectors[i], len(fields))
	}
	return work
}

// replace changes everything about a document except its vectors. Either record may be nil.
func (x *Index) replace(id uint32, old, updated *record) (work int64) {
	for i, c := range x.columns {
		listOf := func(other uint32) posting.List { return x.documents.records.Get(other).cell(i).terms }
		work += 1 + c.terms.Replace(id, old.cell(i).terms, updated.cell(i).terms, listOf)
	}
	return work + x.replaceMissing(id, old, updated) + x.documents.replace(id, old, updated)
}

// replaceMissing updates the sets of the documents that lack a field.
func (x *Index) replaceMissing(id uint32, old, updated *record) (work int64) {
	for i, c := range x.columns {
		if x.def.Fields[i].IndexMissing {
			work += changePresence(c.missing, id, old.cell(i).state == absent, updated.cell(i).state == absent)
		}
	}
	return work
}

// changePresence adds a document to a set or removes it, if wasMember and isMember differ.
func changePresence(set *posting.Table, id uint32, wasMember, isMember bool) (work int64) {
	switch {
	case wasMember == isMember:
		return 0
	case isMember:
		set.Add(soleTerm, id)
	default:
		set.Remove(soleTerm, id)
	}
	return posting.WorkChange
}
