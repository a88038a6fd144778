package index

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The first byte of a piece says what it contains. docs/internals/formats/search-index.md describes the rest.
const (
	pieceHeader        = 1
	pieceDocuments     = 2
	pieceFailures      = 3
	pieceVectors       = 4
	pieceFieldFailures = 5
)

// pieceSize is the size in bytes above which a piece is emitted and a new one is started.
const pieceSize = 64 << 10

var errDamaged = errors.New("the data are damaged")

// Save writes what Load cannot rebuild from the keys: which keys are documents, their ids, the failures, and the graphs of the vectors.
// It calls emit for each piece of that data, and emit may keep the piece. Indexes that behave identically write the same bytes.
func (x *Index) Save(emit func(piece []byte)) {
	header := binary.AppendUvarint([]byte{pieceHeader}, uint64(x.Len()))
	header = binary.AppendUvarint(header, uint64(x.failures.byKey.Len()))
	emit(wire.AppendBytes(wire.AppendBytes(header, x.failures.lastKey), x.failures.lastReason))

	piece := []byte{pieceDocuments}
	flush := func(threshold int) {
		if len(piece) > threshold {
			kind := piece[0]
			emit(piece)
			piece = []byte{kind}
		}
	}
	for id, left := uint32(0), x.Len(); left > 0; id++ {
		if rec := x.documents.records.Get(id); rec != nil {
			piece = wire.AppendBytes(binary.AppendUvarint(piece, uint64(len(rec.cells))), rec.key)
			left--
		} else {
			piece = append(piece, 0)
		}
		flush(pieceSize)
	}
	flush(1) // emit the last piece, unless it holds only the byte for its kind
	piece = []byte{pieceFailures}
	ordered.ScanMap(x.failures.byKey, func(key string, f failure) bool {
		if f.field == 0 {
			piece = wire.AppendBytes(wire.AppendBytes(piece, key), f.reason)
			flush(pieceSize)
		}
		return true
	})
	flush(1)
	piece = []byte{pieceFieldFailures}
	ordered.ScanMap(x.failures.byKey, func(key string, f failure) bool {
		if f.field > 0 {
			piece = binary.AppendUvarint(wire.AppendBytes(wire.AppendBytes(piece, key), f.reason), uint64(f.field-1))
			flush(pieceSize)
		}
		return true
	})
	flush(1)

	for i, c := range x.columns {
		if c.vectors != nil {
			c.vectors.Save(func(graph []byte) { emit(append(binary.AppendUvarint([]byte{pieceVectors}, uint64(i)), graph...)) })
		}
	}
}

// Load returns an index that behaves exactly like the one whose Save wrote the pieces. db must contain all documents as they were at the
// time of Save. Load does not keep the pieces. cache may be nil. Otherwise it must be complete, and Load uses it up.
func Load(def *schema.Definition, db *keyspace.Database, pieces [][]byte, cache *Cache) (*Index, error) {
	l := loader{Index: New(def), db: db, cache: cache, fields: make([]loadedField, len(def.Fields))}
	if err := l.load(pieces); err != nil {
		return nil, fmt.Errorf("search index %q: %w", def.Name, err)
	}
	return l.Index, nil
}

type loader struct {
	*Index
	db         *keyspace.Database
	cache      *Cache // nil if the documents have to be read
	fields     []loadedField
	ids        []uint32   // of all documents
	vocabulary vocabulary // shared by all documents
}

// A loadedField collects what a column is built from.
type loadedField struct {
	terms posting.Builder // unless there is a cache

	// For vector.Load.
	pieces [][]byte
	byID   map[uint32][]vector.Vector
}

func (l *loader) load(pieces [][]byte) error {
	if len(pieces) == 0 {
		return errDamaged
	}
	for _, piece := range pieces[1:] {
		if err := l.piece(wire.NewReader(piece)); err != nil {
			return err
		}
	}
	if err := l.fillIDs(); err != nil {
		return err
	}
	header := wire.NewReader(pieces[0])
	agrees := header.Byte() == pieceHeader && header.Uvarint() == uint64(l.Len()) && header.Uvarint() == uint64(l.failures.byKey.Len())
	l.failures.lastKey = string(header.Bytes())
	l.failures.lastReason = string(header.Bytes())
	if !agrees || !header.Done() {
		return errDamaged
	}
	for i := range l.fields {
		f := &l.fields[i]
		if l.cache != nil {
			l.columns[i].terms = l.cache.columns[i].Table()
		} else {
			l.columns[i].terms = f.terms.Table()
		}
		if l.columns[i].vectors == nil {
			continue
		}
		loaded, err := vector.Load(l.def.Fields[i].Vector, f.pieces, func(id uint32) []vector.Vector { return f.byID[id] })
		if err != nil {
			return fmt.Errorf("field %q: %w", l.def.Fields[i].Name, err)
		}
		l.columns[i].vectors = loaded
		if loaded.Len() != len(f.byID) {
			return errDamaged
		}
	}
	return nil
}

// fillIDs fills the map from keys to ids, which is fastest in the order of the keys. It fails if a key has two ids.
func (l *loader) fillIDs() error {
	d, ids := &l.documents, l.ids
	if l.cache != nil {
		ids = l.cache.idsByKey
	}
	for _, id := range ids {
		rec := d.records.Get(id)
		if rec == nil {
			return errDamaged
		}
		d.ids.Load(rec.key, id)
	}
	if d.ids.Len() != len(l.ids) {
		return errDamaged
	}
	return nil
}

func (l *loader) piece(r wire.Reader) error {
	switch r.Byte() {
	case pieceDocuments:
		for r.Len() > 0 {
			if err := l.document(&r); err != nil {
				return err
			}
		}
	case pieceFailures:
		for r.Len() > 0 {
			l.failures.set(string(r.Bytes()), failure{reason: string(r.Bytes())})
		}
	case pieceFieldFailures:
		for r.Len() > 0 {
			key, reason, position := string(r.Bytes()), string(r.Bytes()), r.Uvarint()
			if position >= uint64(len(l.columns)) {
				return errDamaged
			}
			l.failures.set(key, failure{reason: reason, field: int(position) + 1})
		}
	case pieceVectors:
		i := r.Uvarint()
		if i >= uint64(len(l.columns)) || l.columns[i].vectors == nil {
			return errDamaged
		}
		l.fields[i].pieces = append(l.fields[i].pieces, r.Rest())
	default:
		return errDamaged
	}
	if r.Failed() {
		return errDamaged
	}
	return nil
}

// document reads the saved item for the next id. Unless that id is free, it indexes the key that the item names. FILTER is not checked
// again, because FT.ALTER may have changed what a name in the filter refers to.
func (l *loader) document(piece *wire.Reader) error {
	id := uint32(l.documents.records.Len())
	fields := piece.Uvarint()
	if fields == 0 {
		l.documents.records.Set(id, nil)
		l.documents.free.Add(id)
		return nil
	}
	key := piece.Bytes()
	if piece.Failed() || fields > uint64(len(l.columns)) || !l.def.Covers(key) {
		return errDamaged
	}
	r, ok := newReader(l.def, l.db, key)
	if !ok {
		return fmt.Errorf("key %.100q is missing or has another type", key)
	}
	rec, err := l.record(r, id, string(key), int(fields))
	if err != nil {
		return fmt.Errorf("key %.100q: %w", key, err)
	}
	l.replaceMissing(id, nil, rec)
	l.documents.store(id, nil, rec)
	l.ids = append(l.ids, id)
	for i := range l.fields {
		if f := &l.fields[i]; r.vectors[i] != nil {
			if f.byID == nil {
				f.byID = map[uint32][]vector.Vector{}
			}
			f.byID[id] = r.vectors[i]
		}
	}
	return nil
}

// record returns the record of the key that r reads, and sets r.vectors.
func (l *loader) record(r *reader, id uint32, key string, fieldCount int) (*record, error) {
	if l.cache != nil {
		return l.cache.nextRecord(r, key, fieldCount)
	}
	r.vocabulary = &l.vocabulary
	rec, err := r.record(key, fieldCount, nil)
	for i := range l.fields {
		l.fields[i].terms.Add(id, rec.cell(i).terms)
	}
	return rec, err
}
