package replicas

import (
	"math/rand/v2"
	"testing"
)

// TestBacklog compares the backlog with a plain string: it must have exactly the last bytes, and no more blocks than they need.
func TestBacklog(t *testing.T) {
	t.Parallel()
	const base = 1000 // offset at which the backlog begins
	text, random := numbered(40*blockBytes), rand.New(rand.NewPCG(1, 2))
	for _, size := range []int64{1, 100, blockBytes, 3*blockBytes + 7} {
		l := backlog{size: size}
		l.restart(Position{"a", base})
		ends := []int64{base} // after each entry
		for n := 0; n < len(text)-3*blockBytes; {
			more := []int{1, 1 + random.IntN(500), blockBytes - n%blockBytes, 1 + random.IntN(3*blockBytes)}[random.IntN(4)]
			l.append(uint64(len(ends)), []byte(text[n:n+more]))
			n += more
			end := base + int64(n)
			ends = append(ends, end)
			start := max(base, end-size)
			for _, offset := range []int64{start - 1, start, start + random.Int64N(end-start), end, end + 1} {
				c := l.find(offset)
				if want := offset >= start && offset <= end; c.valid() != want {
					t.Fatalf("size %d, end %d: offset %d is valid: %v, want %v", size, end, offset, c.valid(), want)
				}
				if c.valid() && readAll(c) != text[offset-base:n] {
					t.Fatalf("size %d, end %d: wrong bytes from offset %d on", size, end, offset)
				}
			}
			if start-l.first.offset >= blockBytes {
				t.Fatalf("size %d: a block at %d is kept although the backlog begins at %d", size, l.first.offset, start)
			}
			index := max(0, len(ends)-1-random.IntN(4))
			if got, exact := l.offsetAfter(uint64(index)), max(ends[index], l.first.offset); got > exact || got < exact-blockBytes {
				t.Fatalf("size %d: offset after entry %d is %d, want about %d", size, index, got, exact)
			}
		}
	}
}

func readAll(c cursor) string {
	var all []byte
	for b := c.bytes(); len(b) > 0; b = c.bytes() {
		all = append(all, b...)
		c.moveTo(c.offset + int64(len(b)))
	}
	return string(all)
}
