package topk

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The first piece of a slot move has the shape of the sketch and its count of collisions. The other pieces consist of parts, each of which
// begins with its kind. Pages that were never written and free slots are left out.
const (
	partBuckets = 'b' // an offset, and at most a page of bytes
	partSlot    = 's' // a position, a fingerprint, a count and an item
)

// The work of adding a part.
const (
	workBucketsPart = paged.PageSize / call.BytesPerUnit
	workSlotPart    = call.WorkStore
)

// A cutter divides a sketch into pieces.
type cutter struct {
	sketch   *sketch
	begun    bool
	offset   uint64 // of the next bytes of the buckets
	position uint32 // of the next slot
}

// Cut implements module.Value.
func (s *sketch) Cut() module.Cutter { return &cutter{sketch: s} }

// Next implements module.Cutter.
func (c *cutter) Next(dst []byte, maxCost int64) (_ []byte, work int64, more bool) {
	s, start := c.sketch, len(dst)
	if !c.begun {
		c.begun = true
		return s.appendHeader(dst), s.workOfHeader(), true
	}
	for c.skipEmpty() {
		left := maxCost - work - int64(len(dst)-start)
		switch {
		case left <= 0 && work > 0:
			return dst, work, true
		case c.offset < s.buckets.Len():
			dst = c.appendBuckets(dst, max(1, left))
			work += workBucketsPart
		default:
			dst = c.appendSlot(dst)
			work += workSlotPart
		}
	}
	return dst, work, false
}

// skipEmpty advances past unwritten pages and free slots, and reports whether anything is left.
func (c *cutter) skipEmpty() bool {
	s := c.sketch
	for ; c.offset < s.buckets.Len(); c.offset += paged.PageSize {
		if s.buckets.Page(c.offset/paged.PageSize) != nil {
			return true
		}
	}
	for ; int(c.position) < s.top.slots.Len(); c.position++ {
		if !s.top.at(c.position).isFree() {
			return true
		}
	}
	return false
}

func (c *cutter) appendBuckets(dst []byte, maxSize int64) []byte {
	data := c.sketch.buckets.Page(c.offset / paged.PageSize)[c.offset%paged.PageSize:]
	data = data[:min(int64(len(data)), maxSize)]
	dst = append(dst, partBuckets)
	dst = binary.AppendUvarint(dst, c.offset)
	c.offset += uint64(len(data))
	return wire.AppendBytes(dst, data)
}

func (c *cutter) appendSlot(dst []byte) []byte {
	sl := c.sketch.top.at(c.position)
	dst = append(dst, partSlot)
	dst = binary.AppendUvarint(dst, uint64(c.position))
	dst = binary.AppendUvarint(dst, uint64(sl.fingerprint))
	dst = binary.AppendUvarint(dst, uint64(sl.count))
	c.position++
	return wire.AppendBytes(dst, sl.item)
}

func (s *sketch) appendHeader(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, s.k)
	dst = binary.AppendUvarint(dst, s.width)
	dst = binary.AppendUvarint(dst, s.depth)
	dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(float64(s.decay)))
	return binary.AppendUvarint(dst, uint64(s.collisions))
}

func parseHeader(piece []byte) (s *sketch, ok bool) {
	r := wire.NewReader(piece)
	s, ok = newSketch(shape{k: r.Uvarint(), width: r.Uvarint(), depth: r.Uvarint(), decay: decay(math.Float64frombits(r.Uint64()))})
	collisions := r.Uvarint()
	if !ok || !r.Done() || collisions > math.MaxUint32 {
		return nil, false
	}
	s.collisions = uint32(collisions)
	return s, true
}

// workOfHeader is the work of making the lists of pages.
func (s *sketch) workOfHeader() int64 {
	return call.WorkStore + int64(s.bucketsSize()+s.slotsSize())/paged.PageSize
}

func addPiece(v module.Value, piece []byte, m *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	if v == nil {
		s, ok := parseHeader(piece)
		if !ok {
			return nil, false
		}
		work.Spend(s.workOfHeader())
		return s, true
	}
	s := v.(*sketch)
	for r := wire.NewReader(piece); r.Len() > 0; {
		switch r.Byte() {
		case partBuckets:
			work.Spend(workBucketsPart)
			ok = s.addBucketsPart(m, &r)
		case partSlot:
			work.Spend(workSlotPart)
			ok = s.addSlotPart(&r)
		default:
			ok = false
		}
		if !ok {
			return nil, false
		}
	}
	return s, true
}

func (s *sketch) addBucketsPart(m *value.Memory, r *wire.Reader) (ok bool) {
	offset := r.Uvarint()
	data := r.Bytes()
	if r.Failed() || offset > s.buckets.Len() || uint64(len(data)) > min(s.buckets.Len()-offset, paged.PageSize) {
		return false
	}
	s.buckets.Write(m, offset, data)
	return true
}

func (s *sketch) addSlotPart(r *wire.Reader) (ok bool) {
	position := r.Uvarint()
	fingerprint := r.Uvarint()
	count := r.Uvarint()
	item := r.Bytes()
	if r.Failed() || position >= s.k || fingerprint > math.MaxUint32 || count > math.MaxUint32 {
		return false
	}
	s.top.set(uint32(position), slot{string(item), uint32(fingerprint), uint32(count)})
	return true
}
