package stats

import (
	"fmt"
	"strings"
	"time"
)

const (
	// GraphWidth is the width of a Graph in columns. If there are more samples than that, the graph continues below.
	GraphWidth = 80

	graphHeight = 4 // rows
)

// Graph draws the samples for LATENCY GRAPH: a column for each, oldest first, with its age below it.
func (s *Series) Graph(now time.Time) string {
	summary := s.Summary(now)
	var b strings.Builder
	for from := 0; from < len(s.Samples); from += GraphWidth {
		line := s.Samples[from:min(len(s.Samples), from+GraphWidth)]
		for row := graphHeight - 1; row >= 0; row-- {
			for _, x := range line {
				b.WriteByte(graphMark(graphLevel(x.Millis, summary.Min, summary.Max), row))
			}
			b.WriteByte('\n')
		}
		b.WriteByte('\n')
		writeAges(&b, line, now)
	}
	return b.String()
}

// graphLevel returns the highest row of a column: 0 for the lowest latency, graphHeight-1 for the highest.
func graphLevel(ms, lowest, highest int64) int {
	if highest == lowest {
		return 0
	}
	return int((ms - lowest) * (graphHeight - 1) / (highest - lowest))
}

// graphMark returns the character to draw in the given row of a column whose highest row is level.
func graphMark(level, row int) byte {
	switch {
	case level == 0 && row == 0:
		return '_'
	case level == row:
		return '#'
	case level > row:
		return '|'
	}
	return ' '
}

// writeAges writes the age of each sample vertically, in the sample's column.
func writeAges(b *strings.Builder, line []Sample, now time.Time) {
	ages, longest := make([]string, len(line)), 0
	for i, x := range line {
		ages[i] = age(now.Unix() - x.Unix)
		longest = max(longest, len(ages[i]))
	}
	for row := range longest {
		for _, a := range ages {
			if row < len(a) {
				b.WriteByte(a[row])
			} else {
				b.WriteByte(' ')
			}
		}
		b.WriteByte('\n')
	}
}

// age formats a number of seconds in its largest unit.
func age(seconds int64) string {
	for _, u := range []struct {
		seconds int64
		name    string
	}{{86400, "d"}, {3600, "h"}, {60, "m"}} {
		if seconds >= u.seconds {
			return fmt.Sprintf("%d%s", seconds/u.seconds, u.name)
		}
	}
	return fmt.Sprintf("%ds", max(0, seconds))
}
