package chunk

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/redraftdb/redraft/snapshot"
)

// The limits of a chunk that Load accepts. No change takes a chunk beyond them: Append and Put keep it to 1.2 MiB or halve it, and maxCount
// samples always fit into maxSize.
const (
	maxCount = 1 << 23
	maxSize  = 256 << 20 // bytes
)

var (
	errSizes = errors.New("the sizes of a chunk contradict each other, or exceed the limit")
	errOrder = errors.New("the timestamps of the samples are negative, or do not rise")
)

// Save writes the chunk as RedisTimeSeries does. It leaves out the unused space, so Redis takes the chunk to be full.
func (c *Chunk) Save(w *snapshot.ModuleWriter) {
	size := max(c.Size(), rawBits/8) // an empty chunk must have room for a sample
	if c.raw {
		w.Signed(c.first.Time)
		w.Signed(int64(c.count))
		w.Signed(int64(size))
	} else {
		end := c.end
		if c.count == 0 {
			end = cursorAt(Sample{})
		}
		w.Signed(int64(size))
		w.Signed(int64(c.count))
		w.Signed(int64(end.at))
		w.Unsigned(Bits(c.first.Value))
		w.Signed(c.first.Time)
		w.Signed(end.time)
		w.Signed(end.interval)
		w.Unsigned(end.value)
		w.Unsigned(uint64(end.leading))
		w.Unsigned(uint64(end.trailing))
	}
	w.StringPieces(size, func(yield func([]byte) bool) {
		const wordsAtOnce = 512
		piece := make([]byte, 0, min(size, 8*wordsAtOnce))
		for i := range size / 8 {
			piece = binary.LittleEndian.AppendUint64(piece, c.word(i))
			if len(piece) < cap(piece) && i < size/8-1 {
				continue
			}
			if !yield(piece) {
				return
			}
			piece = piece[:0]
		}
	})
}

// Load reads count chunks that Chunk.Save or RedisTimeSeries has written, and appends them to the list. After an error, the list has the
// chunks before the damaged one.
func (l *List) Load(r *snapshot.ModuleReader, count uint64) error {
	if count > 1 || l.Len() > 0 {
		l.ownTree()
	}
	for ; count > 0 && r.Err() == nil; count-- {
		stored, err := read(r, l.IsRaw())
		if err != nil {
			return err
		}

		// Encoding the samples again checks them, and derives the cursors from them instead of trusting the stored ones.
		r.Spend(workChange + int64(stored.count))
		previous := int64(-1)
		if l.Len() > 0 {
			previous = l.Last().Time
		}
		next := Chunk{raw: stored.raw}
		next.reallocate(int(stored.end.at / 64))
		for s := range stored.all() {
			if s.Time <= previous {
				return errOrder
			}
			previous = s.Time
			next.add(s, noLimit)
		}
		if next.count == 0 {
			continue
		}
		if l.open.count > 0 {
			l.insert(l.open)
		}
		next.shrink()
		l.open = next
	}
	return r.Err()
}

// read returns a chunk that is good only for decoding.
func read(r *snapshot.ModuleReader, raw bool) (Chunk, error) {
	c := Chunk{raw: raw}
	var size, count, used uint64
	if raw {
		r.Unsigned() // the first timestamp
		count, size = r.Unsigned(), r.Unsigned()
		used = min(count, maxCount) * rawBits
	} else {
		size, count, used = r.Unsigned(), r.Unsigned(), r.Unsigned()
		c.first.Value = math.Float64frombits(r.Unsigned())
		c.first.Time = r.Signed()
		for range 5 { // the cursor
			r.Unsigned()
		}
	}
	data := r.String()
	const leastBits = 2 // of any sample but the first
	if size != uint64(len(data)) || size > maxSize || size%8 != 0 || used > 8*size || count > min(maxCount, used/leastBits+1) {
		return c, errSizes
	}
	c.count, c.end.at = int32(count), uint32(used)
	c.words = make([]uint64, c.Size()/8)
	for i := range c.words {
		c.words[i] = binary.LittleEndian.Uint64(data[8*i:])
	}
	return c, nil
}
