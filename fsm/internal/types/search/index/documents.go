package index

import (
	"github.com/RoaringBitmap/roaring/v2"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A record is what the index knows about a document. It is immutable.
type record struct {
	key      string
	payload  string
	cells    []cell // one for each field that the definition had when the key was read
	deadline int64  // when the key or any of its hash fields next expires, in ms since the epoch; 0 for never
	length   int64  // the number of words, each counted with the weight of its field
	score    float32
	slot     uint16
	language text.Language
}

// A cell is one field of a record.
type cell struct {
	terms  posting.List
	first  string       // the field's first value, if keepsValue is true; a number is stored as its term
	digest *digest      // for TEXT: shows whether the text has changed
	shape  *shape.Shape // for GEOSHAPE
	words  int32        // for TEXT: the number of words, excluding stop words
	span   int32        // for TEXT: the highest word position
	state  state
}

// A state says whether a document has a field.
type state uint8

const (
	unread    state = iota // FT.ALTER added the field after the key was read
	absent                 // the document does not have the field
	valueless              // the JSON value is null, or an array without values
	present
)

// cell returns the cell at a position, or a zero cell if r is nil or has no such cell.
func (r *record) cell(position int) cell {
	if r == nil || position >= len(r.cells) {
		return cell{}
	}
	return r.cells[position]
}

// bytes estimates the memory of the record, including its share of the lookup structures in the documents struct.
func (r *record) bytes() int64 {
	const perRecord, perCell = 144, 64
	n := perRecord + len(r.key) + len(r.payload)
	for _, c := range r.cells {
		n += perCell + len(c.terms) + len(c.terms)/16 + len(c.first)
		if c.digest != nil {
			n += len(c.digest)
		}
		if c.shape != nil {
			n += int(c.shape.Bytes())
		}
	}
	return int64(n)
}

// words returns the number of words in all TEXT fields.
func (r *record) words() (n int64) {
	for _, c := range r.cells {
		n += int64(c.words)
	}
	return n
}

// documents holds the records of an index.
type documents struct {
	records   paged.Array[*record] // by id; nil if the id is free
	ids       ordered.Map[string, uint32]
	free      *roaring.Bitmap // the free ids below records.Len(); nil in a frozen copy
	all       *posting.Table  // a set of the ids in use
	deadlines *posting.Table  // indexes the records that have a deadline by that deadline

	length, words, bytes int64 // sums over the records
}

func newDocuments() documents {
	return documents{ids: ordered.NewMap[string, uint32](), all: posting.NewTable(), deadlines: posting.NewTable(), free: roaring.New()}
}

func (d *documents) freeze() documents {
	return documents{records: d.records.Freeze(), ids: ordered.CopyMap(d.ids), all: d.all.Freeze(), deadlines: d.deadlines.Freeze(),
		length: d.length, words: d.words, bytes: d.bytes}
}

// find returns the id and the record of a key. The record is nil if the key is not a document.
func (d *documents) find(key string) (uint32, *record) {
	if id, ok := ordered.Lookup(d.ids, key); ok {
		return id, d.records.Get(id)
	}
	return 0, nil
}

// newID returns the lowest free id.
func (d *documents) newID() uint32 {
	if d.free.IsEmpty() {
		return uint32(d.records.Len())
	}
	return d.free.Minimum()
}

// replace stores the record of an id. Either old or updated may be nil, but not both.
func (d *documents) replace(id uint32, old, updated *record) (work int64) {
	if old == nil {
		d.ids.Set(updated.key, id)
	} else if updated == nil {
		d.ids.Delete(old.key)
	}
	return d.store(id, old, updated)
}

// store is like replace, but does not update d.ids.
func (d *documents) store(id uint32, old, updated *record) (work int64) {
	d.records.Set(id, updated)
	var oldDeadline, newDeadline int64
	if old != nil {
		oldDeadline = old.deadline
		d.length -= old.length
		d.bytes -= old.bytes()
		d.words -= old.words()
	} else {
		d.free.Remove(id)
	}
	if updated != nil {
		newDeadline = updated.deadline
		d.length += updated.length
		d.bytes += updated.bytes()
		d.words += updated.words()
	} else {
		d.free.Add(id)
	}
	work = changePresence(d.all, id, old != nil, updated != nil)
	return work + d.deadlines.Replace(id, deadlineTerms(oldDeadline), deadlineTerms(newDeadline), nil)
}

func deadlineTerms(at int64) posting.List {
	if at == 0 {
		return ""
	}
	return posting.NewList([]posting.Item{{Term: deadlineTerm(at)}})
}

func deadlineTerm(at int64) string { return posting.UintTerm(uint64(max(at, 0))) }
