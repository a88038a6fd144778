package bucket

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// A Group lists the objects of one Raft group in a branch. Objects with other names are left out, and so are never deleted.
type Group struct {
	Dir      string    // see GroupDir
	Bases    []Base    // ordered by Index
	Segments []Segment // ordered by Last
	Ends     []End     // ordered by Index; there may be several after an election
}

func (g *Group) add(list []objects.Object) {
	for _, o := range list {
		if s, ok := parseSegment(g.Dir, o); ok {
			g.Segments = append(g.Segments, s)
		} else if b, ok := parseBase(g.Dir, o); ok {
			g.Bases = append(g.Bases, b)
		} else if e, ok := parseEnd(g.Dir, o); ok {
			g.Ends = append(g.Ends, e)
		}
	}
}

// GroupNumbers returns the numbers of the groups that have objects in a branch.
func GroupNumbers(ctx context.Context, store objects.Store, branch string) (numbers []int, err error) {
	dirs, err := store.Dirs(ctx, branch+"/")
	for _, dir := range dirs {
		number, parseErr := strconv.Atoi(strings.TrimPrefix(dir, groupDirPrefix))
		if parseErr == nil && number >= 0 && GroupDir(branch, number) == branch+"/"+dir+"/" {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// ListGroup lists all objects of a group.
func ListGroup(ctx context.Context, store objects.Store, branch string, number int) (*Group, error) {
	g := &Group{Dir: GroupDir(branch, number)}
	list, err := store.List(ctx, g.Dir, "")
	g.add(list)
	return g, err
}

// ListGroups lists the objects of all groups of a branch, by the number of the group.
func (b *Branch) ListGroups(ctx context.Context, store objects.Store) (map[int]*Group, error) {
	numbers, err := GroupNumbers(ctx, store, b.Name)
	if err != nil {
		return nil, err
	}
	groups := map[int]*Group{}
	for _, number := range numbers {
		groups[number], err = ListGroup(ctx, store, b.Name, number)
		if err != nil {
			return nil, err
		}
	}
	return groups, nil
}

// ListRecent is like ListGroup, but may leave out the segments before the newest base backup, except for the very last segment.
func ListRecent(ctx context.Context, store objects.Store, branch string, number int) (*Group, error) {
	g := &Group{Dir: GroupDir(branch, number)}
	list, err := store.List(ctx, g.Dir+baseDir, "")
	if err != nil {
		return nil, err
	}
	g.add(list)
	list, err = store.List(ctx, g.Dir+segmentDir, fmt.Sprintf("%s%s%020d", g.Dir, segmentDir, g.NewestBase().Index))
	if err == nil && len(list) == 0 && len(g.Bases) > 0 {
		list, err = store.List(ctx, g.Dir+segmentDir, "")
	}
	g.add(list)
	return g, err
}

// NewestBase returns the base backup with the highest index, or the zero Base.
func (g *Group) NewestBase() (b Base) {
	if len(g.Bases) > 0 {
		b = g.Bases[len(g.Bases)-1]
	}
	return b
}

// Head returns the segment that reaches furthest, or the zero Segment.
func (g *Group) Head() (s Segment) {
	if len(g.Segments) > 0 {
		s = g.Segments[len(g.Segments)-1]
	}
	return s
}

// endsBy reports whether the group is known to have no entry after index, because it was dropped.
func (g *Group) endsBy(index uint64) bool {
	return len(g.Ends) > 0 && g.Ends[len(g.Ends)-1].Index <= index
}

// Bytes returns the size of all base backups and segments.
func (g *Group) Bytes() (size int64) {
	for _, b := range g.Bases {
		size += b.Size
	}
	for _, s := range g.Segments {
		size += s.Size
	}
	return size
}

// Expired returns the names of the objects that no restore to cutoff or a later time needs. cutoff is in ms since the epoch. The base
// backups come first, so that a deletion that is interrupted leaves no base backup without its entries.
func (g *Group) Expired(cutoff int64) (names []string) {
	for i, kept := range slices.Backward(g.Bases) {
		if kept.Time > cutoff {
			continue
		}
		for _, b := range g.Bases[:i] {
			names = append(names, b.Name)
		}
		for _, s := range g.Segments {
			if s.Last < kept.Index { // not <=, because the chain may have to continue from the segment that ends there
				names = append(names, s.Name)
			}
		}
		break
	}
	return names
}

// Names returns the names of all objects.
func (g *Group) Names() (names []string) {
	for _, b := range g.Bases {
		names = append(names, b.Name)
	}
	for _, s := range g.Segments {
		names = append(names, s.Name)
	}
	for _, e := range g.Ends {
		names = append(names, e.Name)
	}
	return names
}

// A link is the point in a chain after an entry.
type link struct {
	start, index uint64
	sum          Sum
}

func (s *Segment) begin() link { return link{s.Start, s.First - 1, s.Before} }
func (s *Segment) end() link   { return link{s.Start, s.Last, s.Sum} }

// chains knows which segment follows which.
//
// Around an election, two nodes may both upload the entries after the same segment. The uploads then continue from one of the two
// segments, and the other is a dead end. So the successor of a segment is the one from which the chain reaches furthest.
type chains struct {
	segments  []Segment
	successor map[link]*Segment
	last      map[*Segment]*Segment // the last segment of the chain that goes through a segment
}

func (g *Group) chains() *chains {
	c := &chains{segments: g.Segments, successor: map[link]*Segment{}, last: map[*Segment]*Segment{}}
	for i := range slices.Backward(g.Segments) {
		s := &g.Segments[i]
		c.last[s] = s
		if next := c.successor[s.end()]; next != nil {
			c.last[s] = c.last[next]
		}
		if c.reachesFurther(s, c.successor[s.begin()]) {
			c.successor[s.begin()] = s
		}
	}
	return c
}

// reachesFurther reports whether the chain through s ends later than the chain through other, which may be nil.
func (c *chains) reachesFurther(s, other *Segment) bool {
	return other == nil || c.last[s].Last > c.last[other].Last
}

// containing returns the segment with an entry from which the chain reaches furthest, or nil.
func (c *chains) containing(index uint64) (best *Segment) {
	for i := range c.segments {
		if s := &c.segments[i]; s.First <= index && index <= s.Last && c.reachesFurther(s, best) {
			best = s
		}
	}
	return best
}

// Anchor returns the time from which the group can be restored without a gap up to its head. It looks only at the newest base backup, or at
// the first entry if there is no base backup. ok is false if the head cannot be reached from there.
func (g *Group) Anchor() (from int64, ok bool) {
	base, head := g.NewestBase(), g.Head()
	if base.Index >= head.Last {
		return base.Time, len(g.Bases) > 0
	}
	c := g.chains()
	s := c.containing(base.Index + 1)
	return base.Time, s != nil && c.last[s].end() == head.end()
}
