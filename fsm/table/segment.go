package table

import (
	"math/bits"
	"slices"
)

const (
	// maxPlaces is the size at which a segment is split instead of enlarged. With a larger limit, changing the
	// structure and copying a segment in a new epoch take longer; with a smaller one, the directory is larger.
	maxPlaces = 1024

	// densePlaces is the size up to which a segment has no gaps, and all fragments have the same home (the place at which a search starts).
	// Walking over so few entries is as fast as a search, and no place is wasted.
	densePlaces = 16
)

// segment is a sorted array of entries with gaps in it. A place contains the fragment in its upper half and the
// ref in its lower half; 0 is a gap. No entry lies before its home, and there is no gap between an entry and its
// home.
//
// len(places) is the number of homes. The places between the length and the capacity are not the home of any fragment. They hold the
// entries that are pushed beyond the last home.
type segment struct {
	places []uint64
	count  uint32 // entries
	epoch  uint32 // the epoch in which places was allocated
}

func place(frag, ref uint32) uint64 { return uint64(frag)<<32 | uint64(ref) }

// holds reports whether a place contains an entry with the given fragment.
func holds(p uint64, frag uint32) bool { return p != 0 && uint32(p>>32) == frag }

// all returns all places, including those after the last home.
func (s *segment) all() []uint64 { return s.places[:cap(s.places)] }

// home returns the home of a fragment in a segment with the given number of homes and depth.
func home(frag uint32, depth uint8, homes int) int {
	return int(uint64(frag<<depth) * uint64(homes) >> 32)
}

// seek returns the place at which the entries with a fragment begin, or would begin.
func (s *segment) seek(depth uint8, frag uint32) int {
	p := s.all()
	i := home(frag, depth, len(s.places))
	// A ref is not 0, so an entry minus one is less than bound if and only if its fragment is less. A gap minus one is
	// greater than every bound.
	bound := place(frag, 0)
	for step := 0; i < len(p) && p[i]-1 < bound; step++ {
		// Entries that are inserted in order form long runs. There is no gap between the home and an entry with a smaller fragment, so the
		// search can skip ahead in growing steps.
		i++
		if step > 8 && i+step < len(p) && p[i+step]-1 < bound {
			i += step
			step = 2 * step
		} else if step > 8 {
			step /= 2
		}
	}
	return i
}

// position returns the place at which a new entry belongs.
func (s *segment) position(depth uint8, frag uint32, before func(other uint32) bool) int {
	p := s.all()
	i := s.seek(depth, frag)
	for i < len(p) && holds(p[i], frag) && (before == nil || !before(uint32(p[i]))) {
		i++
	}
	return i
}

// index returns the place of an entry, or -1 if it does not exist.
func (s *segment) index(depth uint8, frag, ref uint32) int {
	p := s.all()
	for i := s.seek(depth, frag); i < len(p) && holds(p[i], frag); i++ {
		if uint32(p[i]) == ref {
			return i
		}
	}
	return -1
}

// gap returns the first gap at or after a place, or the number of places if there is none.
func (s *segment) gap(i int) int {
	p := s.all()
	for i < len(p) && p[i] != 0 {
		i++
	}
	return i
}

// remove replaces an entry with a gap and moves back the entries that it had pushed away from their homes.
func (s *segment) remove(depth uint8, i int) {
	p := s.all()
	end := i + 1
	for end < len(p) && p[end] != 0 && home(uint32(p[end]>>32), depth, len(s.places)) < end {
		end++
	}
	copy(p[i:end-1], p[i+1:end])
	p[end-1] = 0
	s.count--
}

// nth returns the n-th entry, counting from 0 and skipping gaps.
func (s *segment) nth(n int) uint64 {
	for _, v := range s.all() {
		if v == 0 {
			continue
		}
		if n == 0 {
			return v
		}
		n--
	}
	panic("table: a segment has fewer entries than it counts")
}

// overloaded reports whether another entry would use more than 7/8 of the places. A dense segment is overloaded only if it is full.
func (s *segment) overloaded() bool {
	n := cap(s.places)
	if n <= densePlaces {
		return int(s.count) == n
	}
	return (int(s.count)+1)*8 > n*7
}

// underused reports whether the segment is empty, or has more than four places and uses less than a third of them.
func (s *segment) underused() bool {
	n := cap(s.places)
	return s.count == 0 || (n > 4 && int(s.count)*3 < n)
}

func (s *segment) copy(epoch uint32) segment {
	p := make([]uint64, cap(s.places))
	copy(p, s.all())
	return segment{p[:len(s.places)], s.count, epoch}
}

// mapped is like copy, but replaces the refs.
func (s *segment) mapped(replace func(ref uint32) uint32, epoch uint32) segment {
	c := s.copy(epoch)
	for i, v := range c.all() {
		if v != 0 {
			c.all()[i] = place(uint32(v>>32), replace(uint32(v)))
		}
	}
	return c
}

func (s *segment) bytes() int { return cap(s.places) * 8 }

// placesFor returns the size of a new segment for n entries: 10/7 of n, so that it can take a quarter more entries before it is
// overloaded. A dense segment doubles in size, because the tables of all hash slots grow at the same time, and each size that they pass
// through leaves partly used spans in the Go heap. With 200,000 keys, growing in the smallest possible steps would cost about 1 MB more
// (cmd/bench memory).
func placesFor(n int) int {
	const exact = 4 // tiny tables have no spare places
	switch {
	case n <= exact:
		return n
	case n <= densePlaces:
		return 1 << bits.Len(uint(n-1))
	}
	return n * 10 / 7
}

// homesOf returns the number of homes in a segment with the given number of places.
func homesOf(places int) int {
	if places <= densePlaces {
		return 1
	}
	return places - 4 - places/32
}

// build returns a new segment with the entries in sources, which are in order and may contain gaps, and with room for extraEntries more. It
// does not change the sources.
func build(depth uint8, epoch uint32, extraEntries int, sources ...[]uint64) segment {
	count := 0
	for _, source := range sources {
		count += entries(source)
	}
	room := count + extraEntries
	if room == 0 {
		return segment{epoch: epoch}
	}
	p := gaps(placesFor(room))
	homes := homesOf(len(p))
	for homes > 1 {
		over := layOut(nil, depth, homes, sources) + extraEntries + room/32 - len(p)
		if over <= 0 {
			break
		}
		// Many fragments are near the top of the segment's range, and their entries are pushed beyond the last home. With fewer homes there
		// are more places after the last home; with a single home, the entries can use every place. Removing another sixteenth of the homes
		// leaves room for a few more entries before this happens again.
		homes = max(1, homes-over-homes/16)
	}
	layOut(p, depth, homes, sources)
	return segment{p[:homes], uint32(count), epoch}
}

// layOut writes the entries of all sources to p, unless p is nil, and returns the place after the last one.
func layOut(p []uint64, depth uint8, homes int, sources [][]uint64) (end int) {
	for _, source := range sources {
		for _, v := range source {
			if v == 0 {
				continue
			}
			end = max(end, home(uint32(v>>32), depth, homes))
			if p != nil {
				p[end] = v
			}
			end++
		}
	}
	return end
}

func entries(places []uint64) int {
	n := 0
	for _, v := range places {
		if v != 0 {
			n++
		}
	}
	return n
}

// gaps returns n empty places, plus any that the Go heap adds to a slice of this size anyway.
func gaps(n int) []uint64 {
	p := slices.Grow([]uint64(nil), n)
	p = p[:cap(p)]
	clear(p)
	return p
}
