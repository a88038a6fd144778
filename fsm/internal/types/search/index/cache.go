package index

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The first byte of a piece of a cache. docs/internals/formats/search-index.md describes the rest.
const (
	cachedRecords = 1
	cachedBlocks  = 2
	cachedIDs     = 3
)

// cachePieceSize is like pieceSize, but small enough that a snapshot.Reader can reuse its buffer for most pieces.
const cachePieceSize = 32 << 10

// A Cache holds the records and the terms of an index, as SaveCache has written them. Load could get all of it from the keys, but that
// takes several times as long.
//
// A Cache does not check that its content fits the keys. Its user must protect the pieces with a checksum.
type Cache struct {
	def      *schema.Definition
	records  []*record // in the order of the ids, without what the key itself provides: its name, its slot and its deadline
	idsByKey []uint32  // in the order of their keys
	columns  []posting.Loader
}

// SaveCache calls emit with the pieces that Cache.Add takes. A piece is valid only until emit returns. Indexes that behave identically
// write the same bytes.
func (x *Index) SaveCache(emit func(piece []byte)) {
	var piece []byte
	var headLen int
	flush := func(threshold int) {
		if len(piece) > headLen+threshold {
			emit(piece)
			piece = piece[:headLen]
		}
	}
	piece = append(piece, cachedRecords)
	headLen = len(piece)
	for id := range uint32(x.documents.records.Len()) {
		if rec := x.documents.records.Get(id); rec != nil {
			piece = rec.appendEncoded(piece)
			flush(cachePieceSize)
		}
	}
	flush(0)
	piece = append(piece[:0], cachedIDs)
	ordered.ScanMap(x.documents.ids, func(_ string, id uint32) bool {
		piece = binary.AppendUvarint(piece, uint64(id))
		flush(cachePieceSize)
		return true
	})
	flush(0)
	for i, c := range x.columns {
		piece = binary.AppendUvarint(append(piece[:0], cachedBlocks), uint64(i))
		headLen = len(piece)
		for b := range c.terms.From("") {
			piece = b.AppendEncoded(piece)
			flush(cachePieceSize)
		}
		flush(0)
	}
}

// hasDigest is added to the state of an encoded cell if the digest, the words and the span follow.
const hasDigest = 0x80

func (r *record) appendEncoded(dst []byte) []byte {
	dst = append(dst, byte(r.language))
	dst = binary.AppendUvarint(dst, uint64(math.Float32bits(r.score)))
	dst = wire.AppendBytes(dst, r.payload)
	dst = binary.AppendUvarint(dst, uint64(len(r.cells)))
	for i := range r.cells {
		c := &r.cells[i]
		if c.digest == nil {
			dst = append(dst, byte(c.state))
		} else {
			dst = append(append(dst, byte(c.state)|hasDigest), c.digest[:]...)
			dst = binary.AppendUvarint(dst, uint64(c.words))
			dst = binary.AppendUvarint(dst, uint64(c.span))
		}
		dst = wire.AppendBytes(dst, string(c.terms))
		dst = wire.AppendBytes(dst, c.first)
	}
	return dst
}

// NewCache returns an empty cache for an index.
func NewCache(def *schema.Definition) *Cache {
	return &Cache{def: def, columns: make([]posting.Loader, len(def.Fields))}
}

// Add adds the next piece, and does not keep it. If Add returns false, the cache is unusable.
func (c *Cache) Add(piece []byte) bool {
	r := wire.NewReader(piece)
	ok := true
	switch r.Byte() {
	case cachedRecords:
		for ok && r.Len() > 0 {
			ok = c.readRecord(&r)
		}
	case cachedIDs:
		for r.Len() > 0 {
			c.idsByKey = append(c.idsByKey, uint32(r.Uvarint()))
		}
	case cachedBlocks:
		i := r.Uvarint()
		ok = i < uint64(len(c.columns))
		for ok && r.Len() > 0 {
			ok = c.columns[i].Read(&r)
		}
	default:
		return false
	}
	return ok && r.Done()
}

func (c *Cache) readRecord(r *wire.Reader) bool {
	rec := &record{language: text.Language(r.Byte()), score: math.Float32frombits(uint32(r.Uvarint())), payload: string(r.Bytes())}
	fields := r.Uvarint()
	if fields > uint64(len(c.def.Fields)) {
		return false
	}
	rec.cells = make([]cell, fields)
	for i := range rec.cells {
		cell, head := &rec.cells[i], r.Byte()
		cell.state = state(head &^ hasDigest)
		if head&hasDigest != 0 {
			cell.digest = new(digest)
			copy(cell.digest[:], r.Next(uint64(len(cell.digest))))
			cell.words = int32(r.Uvarint())
			cell.span = int32(r.Uvarint())
		}
		cell.terms = posting.List(r.Bytes())
		cell.first = string(r.Bytes())
		rec.length += int64(cell.words) * wordWeight(&c.def.Fields[i])
	}
	c.records = append(c.records, rec)
	return true
}

// nextRecord removes the first record from the cache, and completes it for the key that r reads. It also reads the vectors and the
// shapes, which a cache does not have.
func (c *Cache) nextRecord(r *reader, key string, fieldCount int) (*record, error) {
	if len(c.records) == 0 || len(c.records[0].cells) != fieldCount {
		return nil, errDamaged
	}
	rec := c.records[0]
	c.records = c.records[1:]
	rec.key = key
	rec.slot = r.slot
	rec.deadline = r.deadline
	return rec, r.readUncached(rec)
}
