package observe

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// A Mark is a point in time on a chart, with a label.
type Mark struct {
	X    float64 // as in Point
	Text string
}

// x returns the position of a time.
func (t timeAxis) x(at time.Time) float64 { return 1 - t.end.Sub(at).Seconds()/t.span.Seconds() }

// times returns the clock time at which each step ends, from the left edge to the right edge.
func (t timeAxis) times() (times []string) {
	if t.step <= 0 {
		return nil
	}
	for age := t.span / t.step; age >= 0; age-- {
		times = append(times, t.end.Add(-age*t.step).Format("15:04:05 MST"))
	}
	return times
}

// ticks returns about four round clock times. None is so close to the right edge that a centred label would not fit.
func (t timeAxis) ticks() (ticks []Mark) {
	const maxIntervals, rightmost = 4, 0.95
	if t.step <= 0 {
		return nil
	}
	interval, layout := 30*time.Second, "15:04:05"
	for _, minutes := range []time.Duration{1, 2, 5, 10, 15} {
		if t.span > maxIntervals*interval {
			interval, layout = minutes*time.Minute, "15:04"
		}
	}
	for at := t.end.Add(-t.span).Truncate(interval); t.x(at) <= rightmost; at = at.Add(interval) {
		if t.x(at) >= 0 {
			ticks = append(ticks, Mark{t.x(at), at.Format(layout)})
		}
	}
	return ticks
}

// marks returns a Mark for each step in which there were events. The events must be in chronological order.
func (t timeAxis) marks(events []event) (marks []Mark) {
	const maxTexts = 3
	stepOf := func(e event) float64 { return math.Floor(t.end.Sub(e.at).Seconds() / t.step.Seconds()) }
	for len(events) > 0 && t.step > 0 {
		n := 1
		for n < len(events) && stepOf(events[n]) == stepOf(events[0]) {
			n++
		}
		var texts []string
		for _, e := range events[:min(n, maxTexts)] {
			texts = append(texts, e.at.Format("15:04:05 ")+e.text)
		}
		if n > maxTexts {
			texts = append(texts, fmt.Sprintf("and %d more", n-maxTexts))
		}
		if x := t.x(events[0].at); x >= 0 {
			marks = append(marks, Mark{min(x, 1), strings.Join(texts, "; ")})
		}
		events = events[n:]
	}
	return marks
}
