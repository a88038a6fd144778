package chunk

import (
	"iter"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
)

// The work of the operations on a List, in the units of package call.
const (
	decodedPerUnit = 2   // samples
	wordsPerUnit   = 8   // that are copied
	workVisit      = 4   // of finding a chunk
	workChange     = 100 // of adding, replacing or removing a chunk, which copies a path of the tree

	// WorkAppend is the most that List.Append costs, averaged over the samples of a chunk.
	WorkAppend = 8
)

// A List holds the samples of a series. It has an open chunk, which takes new samples, and the closed chunks before that. A closed chunk
// never changes; it is replaced. No chunk is empty, except for the open chunk of an empty list.
//
// The methods that have a Meter may be stopped by it, and then leave the list in an invalid state. So call them on a copy.
type List struct {
	open        Chunk
	closed      tree // never changed, except by the method that has made it; may be nil
	closedLen   int  // samples
	closedBytes int64
}

// A tree maps the time of each chunk's first sample to the chunk.
type tree = ordered.Map[int64, *Chunk]

// NewList returns an empty list. If raw is set, it does not compress its samples.
func NewList(raw bool) List { return List{open: Chunk{raw: raw}} }

// IsRaw reports whether the samples are not compressed.
func (l *List) IsRaw() bool { return l.open.raw }

// Len returns the number of samples.
func (l *List) Len() int { return l.closedLen + l.open.Len() }

// First returns the oldest sample, or the zero value if the list is empty.
func (l *List) First() Sample { return l.chunkFor(math.MinInt64).First() }

// Last returns the newest sample, or the zero value if the list is empty.
func (l *List) Last() Sample { return l.open.Last() }

// Bytes returns the memory of the chunks.
func (l *List) Bytes() int64 { return l.closedBytes + l.open.bytes() }

// ChunkCount returns the number of chunks, which is at least 1.
func (l *List) ChunkCount() int {
	if l.closed == nil {
		return 1
	}
	return 1 + l.closed.Len()
}

// Copy returns a list that may be changed independently of l.
func (l *List) Copy() List {
	c := *l
	c.open.reallocate(len(c.open.words))
	return c
}

// ownTree must be called before l.closed is changed.
func (l *List) ownTree() {
	if l.closed == nil {
		l.closed = ordered.NewMap[int64, *Chunk]()
	} else {
		l.closed = ordered.CopyMap(l.closed)
	}
}

func (l *List) insert(c Chunk) {
	c.shrink()
	l.closed.Set(c.first.Time, &c)
	l.closedLen += c.Len()
	l.closedBytes += c.bytes()
}

func (l *List) remove(c *Chunk) {
	l.closed.Delete(c.first.Time)
	l.closedLen -= c.Len()
	l.closedBytes -= c.bytes()
}

// Append adds a sample that is newer than all others. It reports whether it has begun a new chunk, because the open one would have
// exceeded limit bytes.
func (l *List) Append(s Sample, limit int) (began bool) {
	if l.open.add(s, limit) {
		return false
	}
	l.ownTree()
	l.insert(l.open)
	l.open = Chunk{raw: l.IsRaw()}
	l.open.add(s, limit)
	return true
}

// AppendWithin is like Append, but does nothing and returns false if the open chunk is full.
func (l *List) AppendWithin(s Sample, limit int) bool { return l.open.add(s, limit) }

// chunkFor returns the last chunk that begins at or before a time, or else the first chunk.
func (l *List) chunkFor(time int64) (found *Chunk) {
	if time >= l.open.first.Time || l.ChunkCount() == 1 {
		return &l.open
	}
	_, found, _ = l.closed.Min()
	ordered.DescendMap(l.closed, time, func(_ int64, c *Chunk) bool {
		found = c
		return false
	})
	return found
}

// Chunks yields the chunks in order, from the one that may contain the time from. The caller must not change them.
func (l *List) Chunks(from int64) iter.Seq[*Chunk] {
	return func(yield func(*Chunk) bool) {
		more := true
		if first := l.chunkFor(from); first != &l.open {
			ordered.AscendMap(l.closed, first.first.Time, func(_ int64, c *Chunk) bool {
				more = yield(c)
				return more
			})
		}
		if more {
			yield(&l.open)
		}
	}
}

// Samples yields the samples whose times are in the range [from, to], from the oldest on, or in reverse.
func (l *List) Samples(from, to int64, reverse bool, work module.Meter) iter.Seq[Sample] {
	if reverse {
		return func(yield func(Sample) bool) { l.descend(from, to, work, yield) }
	}
	return func(yield func(Sample) bool) {
		for c := range l.Chunks(from) {
			if c.first.Time > to || !c.visit(from, to, work, yield) {
				return
			}
		}
	}
}

func (l *List) descend(from, to int64, work module.Meter, yield func(Sample) bool) {
	var decoded []Sample
	collect := func(s Sample) bool {
		decoded = append(decoded, s)
		return true
	}
	visit := func(_ int64, c *Chunk) bool {
		decoded = decoded[:0]
		c.visit(from, to, work, collect)
		for _, s := range slices.Backward(decoded) {
			if !yield(s) {
				return false
			}
		}
		return c.first.Time > from
	}
	if visit(0, &l.open) && l.closed != nil {
		ordered.DescendMap(l.closed, to, visit)
	}
}

// visit yields the samples in the range [from, to], and returns false if yield does.
func (c *Chunk) visit(from, to int64, work module.Meter, yield func(Sample) bool) bool {
	work.Spend(workVisit)
	if c.count == 0 || from > min(to, c.end.time) || to < c.first.Time {
		return true
	}
	if from == c.end.time {
		return yield(c.Last())
	}
	work.Spend(int64(c.count / decodedPerUnit))
	for s := range c.all() {
		if s.Time > to {
			break
		}
		if s.Time >= from && !yield(s) {
			return false
		}
	}
	return true
}

// Get returns the value at a time.
func (l *List) Get(time int64, work module.Meter) (value float64, found bool) {
	for s := range l.Samples(time, time, false, work) {
		return s.Value, true
	}
	return 0, false
}

// CountBefore returns the number of samples that are older than a time.
func (l *List) CountBefore(time int64, work module.Meter) (n int) {
	for c := range l.Chunks(0) {
		if c.end.time >= time {
			c.visit(0, time-1, work, func(Sample) bool {
				n++
				return true
			})
			break
		}
		work.Spend(1)
		n += c.Len()
	}
	return n
}

// Put adds or replaces a sample that is not newer than the newest one. That rewrites its chunk, and splits the chunk if it exceeds limit
// bytes by a fifth.
func (l *List) Put(s Sample, limit int, work module.Meter) {
	if s.Time == l.Last().Time {
		work.Spend(WorkAppend + int64(len(l.open.words)/wordsPerUnit))
		l.open.replaceLast(s.Value)
		return
	}
	old := l.chunkFor(s.Time)
	next := old.without(s.Time, s.Time, &s, work)
	work.Spend(workChange)
	if next.Size() <= limit+limit/5 || next.count < 2 {
		l.replace(old, next)
		return
	}
	work.Spend(workChange + int64(next.count))
	halves := [2]Chunk{{raw: next.raw}, {raw: next.raw}}
	for s := range next.all() {
		half := &halves[0]
		if half.count > (next.count-1)/2 {
			half = &halves[1]
		}
		half.add(s, noLimit)
	}
	l.replace(old, halves[1])
	l.ownTree()
	l.insert(halves[0])
}

// without returns a chunk with the samples of c that are outside the range [from, to]. If added is not nil, it takes their place.
func (c *Chunk) without(from, to int64, added *Sample, work module.Meter) Chunk {
	work.Spend(int64(c.count))
	next := Chunk{raw: c.raw}
	next.reallocate(len(c.words))
	for s := range c.all() {
		if added != nil && s.Time >= from {
			next.add(*added, noLimit)
			added = nil
		}
		if s.Time < from || s.Time > to {
			next.add(s, noLimit)
		}
	}
	if added != nil {
		next.add(*added, noLimit)
	}
	next.shrink()
	return next
}

// replace puts next, which is not empty, in the place of old.
func (l *List) replace(old *Chunk, next Chunk) {
	if old == &l.open {
		l.open = next
		return
	}
	l.ownTree()
	l.remove(old)
	l.insert(next)
}

// Delete removes the samples whose times are in the range [from, to], and returns their number.
func (l *List) Delete(from, to int64, work module.Meter) (deleted int) {
	before := *l
	l.ownTree()
	for c := range before.Chunks(from) {
		if c.first.Time > to || from > to {
			break
		}
		if c.end.time < from {
			continue
		}
		work.Spend(workChange / 4) // most paths have been copied already
		rest := Chunk{raw: c.raw}
		if c.first.Time < from || c.end.time > to {
			rest = c.without(from, to, nil, work)
		}
		if c == &before.open {
			l.open = rest
			continue
		}
		l.remove(c)
		if rest.count > 0 {
			l.insert(rest)
		}
	}
	if _, last, ok := l.closed.Max(); ok && l.open.count == 0 {
		work.Spend(int64(len(last.words) / wordsPerUnit))
		l.remove(last)
		l.open = *last
		l.open.reallocate(len(last.words)) // another list may have the chunk too
	}
	deleted = before.Len() - l.Len()
	if deleted == 0 {
		*l = before
	}
	return deleted
}

// maxExpired is the number of chunks that one call of Expired covers at most. It keeps a write cheap after the retention was shortened.
const maxExpired = 256

// Expired returns the time at which the closed chunks end whose samples are all older than a time, or -1 if there are none. It covers at
// most maxExpired chunks, and after the first two it also stops at maxSamples.
func (l *List) Expired(time int64, maxSamples int) (end int64) {
	end = -1
	chunks, samples := 0, 0
	for c := range l.Chunks(math.MinInt64) {
		isEnough := chunks == maxExpired || (chunks >= 2 && samples >= maxSamples)
		if c == &l.open || c.end.time >= time || isEnough {
			break
		}
		end = c.end.time
		chunks++
		samples += c.Len()
	}
	return end
}
