// Package chunk stores the samples of a time series, in order and compressed.
//
// A Chunk holds consecutive samples as a string of bits. Timestamps are stored as the difference between two successive intervals, and
// values as the bits in which they differ from the previous value. This is the method of Gorilla (Pelkonen et al., VLDB 2015), with the
// field widths of RedisTimeSeries, so chunks are written to RDB files as they are. A List holds the chunks of a series.
//
// Both types are values: a copy made by assignment never changes, whatever happens to the original. But only one of the two may be
// changed further, because they would append to the same array. List.Copy lifts that restriction.
package chunk

import (
	"iter"
	"math"
	"math/bits"
)

// A Sample is a value at a time. The time is never negative.
type Sample struct {
	Time  int64
	Value float64
}

// Bits returns the bits of a value. All NaNs have the same bits, because CPUs differ in which NaN they produce.
func Bits(v float64) uint64 {
	if math.IsNaN(v) {
		return 0x7ff8 << 48
	}
	return math.Float64bits(v)
}

// A Chunk is a sequence of samples with rising times. The zero value is an empty compressed chunk.
type Chunk struct {
	// The bits, from the lowest bit of the first word on. Words are only ever appended. The incomplete last word is kept apart, so that
	// appending never writes to memory that a copy reads.
	words []uint64
	tail  uint64

	first  Sample // not among the bits, unless the chunk is raw
	end    cursor // after the last sample
	before cursor // before the last sample, so that it can be replaced without decoding
	count  int32
	raw    bool // each sample takes two words
}

// A cursor is the state of the encoder or the decoder between two samples.
type cursor struct {
	time, interval int64  // of the previous sample
	value          uint64 // its bits
	at             uint32 // the position in the bits

	// The window: the bits of a value that changed last time lie between this many leading and trailing bits.
	leading, trailing uint8
}

func (c *cursor) sample() Sample { return Sample{c.time, math.Float64frombits(c.value)} }

func (c *cursor) windowSize() uint8 { return 64 - c.leading - c.trailing }

func cursorAt(first Sample) cursor {
	return cursor{time: first.Time, value: Bits(first.Value), leading: 32, trailing: 32}
}

// A change of the interval is stored as n one bits, a zero bit, and a signed number of intervalWidths[n] bits. The longest form has no
// zero bit.
var intervalWidths = [...]uint8{0, 5, 8, 11, 15, 32, 64}

const (
	longestForm = len(intervalWidths) - 1

	// The widths of the fields that describe a new window.
	leadingWidth, sizeWidth = 5, 6

	rawBits = 128 // of a sample in a raw chunk
	noLimit = math.MaxInt32
)

// A field is a number of a given width.
type field struct {
	bits  uint64
	width uint8
}

// Len returns the number of samples.
func (c *Chunk) Len() int { return int(c.count) }

// First returns the oldest sample.
func (c *Chunk) First() Sample { return c.first }

// Last returns the newest sample.
func (c *Chunk) Last() Sample { return c.end.sample() }

// Size returns the number of bytes in use, in whole words.
func (c *Chunk) Size() int { return int(c.end.at+63) / 64 * 8 }

// bytes returns the memory of the chunk, including its place in a List.
func (c *Chunk) bytes() int64 {
	const overhead = 160
	return overhead + 8*int64(capacityFor(len(c.words)))
}

// capacityFor returns the capacity of an array of n words. It depends on nothing else, so that all nodes count the same memory. It
// exceeds n by at most a quarter.
func capacityFor(n int) int {
	step := 1 << max(0, bits.Len(uint(n))-3)
	return (n + step - 1) &^ (step - 1)
}

// reallocate moves the words to a new array with room for n words.
func (c *Chunk) reallocate(n int) { c.words = append(make([]uint64, 0, capacityFor(n)), c.words...) }

// shrink releases the room that reallocate has reserved in vain.
func (c *Chunk) shrink() {
	if cap(c.words) > capacityFor(len(c.words)) {
		c.reallocate(len(c.words))
	}
}

// add appends a sample that is newer than all others. It does nothing and returns false if the chunk would then exceed limit bytes.
func (c *Chunk) add(s Sample, limit int) bool {
	next := cursorAt(s)
	var fields [4]field
	switch {
	case c.raw:
		fields[0], fields[1] = field{uint64(s.Time), 64}, field{next.value, 64}
	case c.count > 0:
		next = c.end
		fields[0], fields[1] = next.encodeTime(s.Time)
		fields[2], fields[3] = next.encodeValue(Bits(s.Value))
	}
	next.at = c.end.at
	for _, f := range fields {
		next.at += uint32(f.width)
	}
	if c.count > 0 && int64(next.at) > 8*int64(limit) {
		return false
	}
	if c.count == 0 {
		c.first = next.sample()
	}
	c.before = c.end
	for _, f := range fields {
		c.write(f)
	}
	c.end = next
	c.count++
	return true
}

func (c *cursor) encodeTime(time int64) (form, change field) {
	interval := time - c.time
	difference := interval - c.interval
	c.time, c.interval = time, interval
	n := 0
	for signExtend(uint64(difference), intervalWidths[n]) != difference {
		n++
	}
	return field{1<<n - 1, uint8(min(n+1, longestForm))}, field{uint64(difference), intervalWidths[n]}
}

// encodeValue returns the bit 0 for an unchanged value. Otherwise it returns the bit 1, a bit that says whether a new window follows, and
// the changes within the window.
func (c *cursor) encodeValue(value uint64) (form, changes field) {
	changed := value ^ c.value
	c.value = value
	if changed == 0 {
		return field{0, 1}, field{}
	}
	leading := uint8(min(bits.LeadingZeros64(changed), 1<<leadingWidth-1))
	trailing := uint8(bits.TrailingZeros64(changed))
	size := 64 - leading - trailing
	fitsWindow := leading >= c.leading && trailing >= c.trailing
	if fitsWindow && c.windowSize() < leadingWidth+sizeWidth+size {
		return field{0b01, 2}, field{changed >> c.trailing, c.windowSize()}
	}
	c.leading, c.trailing = leading, trailing
	window := uint64(leading) | uint64(size-1)<<leadingWidth
	return field{0b11 | window<<2, 2 + leadingWidth + sizeWidth}, field{changed >> trailing, size}
}

// signExtend interprets the lowest bits of n as a signed number.
func signExtend(n uint64, width uint8) int64 { return int64(n<<(64-width)) >> (64 - width) }

func lowBits(n uint64, width uint8) uint64 { return n & (1<<width - 1) }

func (c *Chunk) write(f field) {
	n, used := lowBits(f.bits, f.width), uint8(c.end.at%64)
	c.tail |= n << used
	c.end.at += uint32(f.width)
	if used+f.width < 64 {
		return
	}
	if len(c.words) == cap(c.words) {
		c.reallocate(len(c.words) + 1)
	}
	c.words = append(c.words, c.tail)
	c.tail = n >> (64 - used)
}

// replaceLast gives the newest sample another value.
func (c *Chunk) replaceLast(value float64) {
	time, complete := c.end.time, int(c.before.at/64)
	if complete < len(c.words) {
		c.tail = c.words[complete]
		c.words = c.words[:complete]
		c.reallocate(complete + 1) // a copy may still read the words that follow
	}
	c.tail = lowBits(c.tail, uint8(c.before.at%64))
	c.end = c.before
	c.count--
	c.add(Sample{time, value}, noLimit)
}

// word returns a word of the bits. Beyond the end they are zero.
func (c *Chunk) word(i int) uint64 {
	switch {
	case i < len(c.words):
		return c.words[i]
	case i == len(c.words):
		return c.tail
	}
	return 0
}

// peek returns the 64 bits from a position on.
func (c *Chunk) peek(at uint32) uint64 {
	i, shift := int(at/64), at%64
	return c.word(i)>>shift | c.word(i+1)<<(64-shift)
}

func (c *Chunk) read(from *cursor, width uint8) uint64 {
	n := lowBits(c.peek(from.at), width)
	from.at += uint32(width)
	return n
}

// decode moves a cursor past the next sample. It does not fail if the bits are damaged.
func (c *Chunk) decode(from *cursor) {
	if c.raw {
		from.time = int64(c.read(from, 64))
		from.value = c.read(from, 64)
		return
	}
	if form := min(bits.TrailingZeros64(^c.peek(from.at)), longestForm); form == 0 {
		from.at++
	} else {
		from.at += uint32(min(form+1, longestForm))
		from.interval += signExtend(c.read(from, intervalWidths[form]), intervalWidths[form])
	}
	from.time += from.interval

	form := c.peek(from.at)
	if form&1 == 0 {
		from.at++
		return
	}
	from.at += 2
	if form&2 != 0 {
		from.at += leadingWidth + sizeWidth
		from.leading = uint8(lowBits(form>>2, leadingWidth))
		size := uint8(lowBits(form>>(2+leadingWidth), sizeWidth)) + 1
		from.trailing = 64 - min(64, from.leading+size)
	}
	from.value ^= c.read(from, from.windowSize()) << from.trailing
}

// all yields the samples, from the oldest on.
func (c *Chunk) all() iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		at := cursorAt(c.first)
		for i := range c.count {
			if i > 0 || c.raw {
				c.decode(&at)
			}
			if !yield(at.sample()) {
				return
			}
		}
	}
}
