package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// seriesColours is the number of colours that the style sheet has for the lines of a chart, and for groups.
const seriesColours = 8

// slotLegend returns the ranges that the legend shows: one for each combination of Group and Incoming. It relies on such ranges being
// adjacent in its input.
func slotLegend(ranges []observe.SlotRange) []observe.SlotRange {
	alike := func(a, b observe.SlotRange) bool { return a.Group == b.Group && a.Incoming == b.Incoming }
	return slices.CompactFunc(slices.Clone(ranges), alike)
}

// The size of a chart in the coordinates of its viewBox.
const chartWidth, chartHeight = 1000, 200

// linePath returns the SVG path of the lines of a series. A single point becomes a dot.
func linePath(s observe.Series) string {
	var b strings.Builder
	for _, line := range s.Lines {
		b.WriteString("M" + coordinates(line) + "h0")
	}
	return b.String()
}

// areaPath returns the SVG path of the area below the lines of a series.
func areaPath(s observe.Series) string {
	var b strings.Builder
	for _, line := range s.Lines {
		fmt.Fprintf(&b, "M%sV%dH%.0fZ", coordinates(line), chartHeight, line[0].X*chartWidth)
	}
	return b.String()
}

// verticalPath returns the SVG path of a line across a chart, at the time of a mark.
func verticalPath(m observe.Mark) string {
	return fmt.Sprintf("M%.0f,0V%d", m.X*chartWidth, chartHeight)
}

// percent returns a position as a percentage, for an SVG attribute.
func percent(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) }

func coordinates(line []observe.Point) string {
	var b strings.Builder
	for _, p := range line {
		fmt.Fprintf(&b, "%.0f,%.0f ", p.X*chartWidth, (1-p.Y)*chartHeight)
	}
	return b.String()
}
