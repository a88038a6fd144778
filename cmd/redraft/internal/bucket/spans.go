package bucket

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// A Span is a period of time, in ms since the epoch.
type Span struct{ From, To int64 }

// Spans returns the periods to which a branch can be restored, the oldest first. groups has the listings of its groups, by their numbers.
// It judges by the names of the objects alone.
func (b *Branch) Spans(groups map[int]*Group) []Span {
	checkpoint := &b.Lease.Checkpoint
	root := groups[0]
	if root == nil {
		return nil
	}
	latest := checkpoint.Time
	if checkpoint.DataGroups() == 0 { // a single group can also be restored to entries that came after the checkpoint
		latest = max(latest, root.Head().Time, root.NewestBase().Time)
	}
	spans := intersect([]Span{{From: max(root.firstTime(), checkpoint.Earliest), To: latest}}, root.periods(checkpoint.Groups[0]))
	for number, record := range checkpoint.Groups {
		if number != 0 {
			spans = intersect(spans, cmp.Or(groups[number], new(Group)).periods(record))
		}
	}
	return spans
}

// firstTime returns the earliest time in the names of a group's objects.
func (g *Group) firstTime() int64 {
	first := int64(math.MaxInt64)
	if len(g.Bases) > 0 {
		first = g.Bases[0].Time
	}
	if len(g.Segments) > 0 {
		first = min(first, g.Segments[0].Time)
	}
	return first
}

// periods returns the times at which a group is no obstacle to a restore: either its state can be rebuilt, or it had no slots.
func (g *Group) periods(record GroupRecord) (all []Span) {
	if record.Since != 0 {
		all = append(all, Span{From: 0, To: record.Since})
	}
	for _, s := range g.spans() {
		if s.last >= record.Index && s.From <= record.Time {
			s.To = max(s.To, record.Time)
		}
		if g.endsBy(s.last) {
			s.To = math.MaxInt64
		}
		all = append(all, s.Span)
	}
	if record.Left != 0 {
		all = append(all, Span{From: record.Left, To: math.MaxInt64})
	}
	return merge(all)
}

// merge sorts periods, and joins those that overlap.
func merge(spans []Span) (merged []Span) {
	slices.SortFunc(spans, func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	for _, s := range spans {
		if n := len(merged); n > 0 && s.From <= merged[n-1].To {
			merged[n-1].To = max(merged[n-1].To, s.To)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// intersect returns the times that are in both lists, each of which must be in order.
func intersect(a, b []Span) (both []Span) {
	for _, x := range a {
		for _, y := range b {
			if s := (Span{From: max(x.From, y.From), To: min(x.To, y.To)}); s.From <= s.To {
				both = append(both, s)
			}
		}
	}
	return both
}

// DescribeSpans lists periods for users.
func DescribeSpans(spans []Span) string {
	var parts []string
	for _, s := range spans {
		parts = append(parts, "from "+FormatTime(s.From)+" to "+FormatTime(s.To))
	}
	return strings.Join(parts, ", and ")
}

// A groupSpan is a period for which one group has a starting point and all entries.
type groupSpan struct {
	Span
	last uint64 // the index of its last entry
}

// spans returns the periods of a group, the oldest first. A period ends with the last entry before a gap. From is 0 if the entries go back
// to the creation of the group.
func (g *Group) spans() (spans []groupSpan) {
	c := g.chains()
	starts := g.Bases
	if c.containing(1) != nil {
		starts = append([]Base{{}}, starts...)
	}
	for _, b := range starts {
		if len(spans) == 0 || b.Index > spans[len(spans)-1].last {
			spans = append(spans, groupSpan{Span{From: b.Time, To: b.Time}, b.Index})
		}
		span := &spans[len(spans)-1]
		if s := c.containing(b.Index + 1); s != nil && c.last[s].Last > span.last {
			span.last = c.last[s].Last
			span.To = max(span.To, c.last[s].Time)
		}
	}
	return spans
}
