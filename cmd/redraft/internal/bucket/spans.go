package bucket

import (
	"math"
	"strings"
)

// A Span is a period of time, in ms since the epoch.
type Span struct{ From, To int64 }

// Spans returns the periods to which a branch can be restored, the oldest first. groups has the listings of its groups, by their numbers.
// It judges by the names of the objects alone.
func (b *Branch) Spans(groups map[int]*Group) []Span {
	checkpoint := b.Lease.Checkpoint
	root := groups[0]
	if root == nil {
		return nil
	}
	latest := checkpoint.Time
	if len(checkpoint.Groups) <= 1 { // a single group can also be restored to entries that came after the checkpoint
		latest = max(latest, root.Head().Time, root.NewestBase().Time)
	}
	spans := []Span{{From: 0, To: latest}}
	for number, g := range groups {
		own := g.spans()
		confirmed, isNeeded := checkpoint.Groups[number]
		switch {
		case len(own) == 0 && (isNeeded || number == 0):
			return nil
		case len(own) == 0:
			continue
		case number == 0 && own[0].From == 0: // the time of the first entry is not in any name
			own[0].From = g.Segments[0].Time
			if len(g.Bases) > 0 {
				own[0].From = min(own[0].From, g.Bases[0].Time)
			}
		}
		var periods []Span
		for _, s := range own {
			if s.last >= confirmed.Index && s.From <= confirmed.Time {
				s.To = max(s.To, confirmed.Time)
			}
			periods = append(periods, s.Span)
		}
		if !isNeeded && number != 0 { // it has no slots at the checkpoint, so its end is no limit
			periods[len(periods)-1].To = math.MaxInt64
		}
		if !isNeeded && number != 0 && periods[0].From > checkpoint.Time { // nor had it any before
			continue
		}
		spans = intersect(spans, periods)
	}
	for number := range checkpoint.Groups {
		if groups[number] == nil {
			return nil
		}
	}
	return spans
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
