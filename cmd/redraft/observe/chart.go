package observe

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// A Chart shows how figures have changed over time.
type Chart struct {
	Title       string
	Span        string // the time that it covers, such as "15 minutes"
	Top, Bottom string // the figures at the upper and the lower edge
	Series      []Series

	Ticks     []Mark   // round clock times, for the horizontal axis
	Elections []Mark   // the elections that the node has seen
	Times     []string // the clock times of the values, evenly spaced from the left edge to the right edge
}

// A Series is one figure of a chart.
type Series struct {
	Name  string
	Now   string    // the newest value
	Lines [][]Point // one line for each run of known values, so unknown values leave gaps
	// Values has a text for each of the newest Chart.Times, the oldest first. It is shorter than Times while the history is short.
	Values []string
}

// A Point is a position in a chart. X runs from 0 (one Span ago) to 1 (the newest sample). Y runs from 0 (bottom) to 1 (top).
type Point struct{ X, Y float64 }

// An axis maps values to heights from 0 to 1.
type axis struct {
	bottom, top float64
	height      func(v float64) float64
}

// linear returns a function that makes an axis from 0 to the smallest round number that is not below maxValue. A round number is
// minTop * step^n * f, where f is one of factors.
func linear(minTop, step float64, factors ...float64) func(maxValue float64) axis {
	return func(maxValue float64) axis {
		for base := minTop; ; base *= step {
			for _, f := range factors {
				if top := base * f; top >= maxValue {
					return axis{0, top, func(v float64) float64 { return v / top }}
				}
			}
		}
	}
}

// logarithmic returns a function that makes a logarithmic axis that starts at bottom, and spans at least two powers of ten.
func logarithmic(bottom float64) func(maxValue float64) axis {
	return func(maxValue float64) axis {
		decades := math.Ceil(math.Log10(max(maxValue/bottom, 100)))
		return axis{bottom, bottom * math.Pow(10, decades), func(v float64) float64 { return math.Log10(max(v/bottom, 1)) / decades }}
	}
}

// A namedCurve is the input for one Series of a chart.
type namedCurve struct {
	name   string
	values curve
}

// A timeAxis makes charts that cover span, from curves that have one value per step.
type timeAxis struct {
	span, step time.Duration
	end        time.Time // the time of the newest values
}

// visible returns the values that are within the span.
func (t timeAxis) visible(c curve) curve { return c[:min(len(c), int(t.span/max(1, t.step))+1)] }

func (t timeAxis) chart(title string, format func(float64) string, axisUpTo func(maxValue float64) axis, curves ...namedCurve) Chart {
	maxValue := 0.0
	for _, c := range curves {
		for _, v := range t.visible(c.values) {
			if v > maxValue { // unlike max, this ignores NaN
				maxValue = v
			}
		}
	}
	a := axisUpTo(maxValue)
	chart := Chart{Title: title, Span: fmt.Sprintf("%.0f minutes", t.span.Minutes()), Top: format(a.top), Bottom: format(a.bottom)}
	for _, c := range curves {
		s := Series{Name: c.name, Now: unknown, Lines: t.lines(c.values, a)}
		for _, v := range slices.Backward(t.visible(c.values)) {
			s.Now = unknown
			if !math.IsNaN(v) {
				s.Now = format(v)
			}
			s.Values = append(s.Values, s.Now)
		}
		chart.Series = append(chart.Series, s)
	}
	return chart
}

// lines returns a line for each run of known values, from left to right.
func (t timeAxis) lines(c curve, a axis) (lines [][]Point) {
	var line []Point
	for age, v := range slices.Backward(t.visible(c)) {
		if !math.IsNaN(v) {
			line = append(line, Point{1 - float64(age)*t.step.Seconds()/t.span.Seconds(), a.height(v)})
		}
		if line != nil && (math.IsNaN(v) || age == 0) {
			lines = append(lines, line)
			line = nil
		}
	}
	return lines
}
