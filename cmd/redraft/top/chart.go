package top

import (
	"math"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

const (
	axisWidth   = 8 // cells for the figures at the edges of a chart
	tallestPlot = 6 // lines

	electionMark = "┊"
)

func seriesColour(i int) string {
	colours := []string{blue, cyan, yellow, magenta, green}
	return colours[i%len(colours)]
}

// drawCharts draws charts in two columns, in at most height lines. If space is short, it leaves out the last charts. If there is no room
// for plots, it draws one line per chart with only the current figures, which may exceed height.
func drawCharts(charts []observe.Chart, width, height int) (lines []string) {
	const extraLines = 3                                 // title, legend and clock times
	rowsThatFit := height / (extraLines + tallestPlot/2) // with plots of half the full height
	charts = charts[:min(len(charts), max(4, rowsThatFit*2))]
	plotHeight := min(height/((len(charts)+1)/2)-extraLines, tallestPlot)
	half := (width - len(gap)) / 2
	if plotHeight < 2 || half < 2*axisWidth {
		for _, c := range charts {
			lines = append(lines, styled(bold, c.Title)+gap+drawLegend(c, width, 1)[0])
		}
		return append(lines, "")
	}
	rows := (len(charts) + 1) / 2
	emptyLines := min(1, height/rows-extraLines-plotHeight) // below each chart
	for pair := range slices.Chunk(charts, 2) {
		row := make([]string, plotHeight+extraLines+emptyLines)
		for _, c := range pair {
			for i, line := range drawChart(c, half, plotHeight) {
				row[i] += fit(line, half) + gap
			}
		}
		for _, line := range row {
			lines = append(lines, strings.TrimRight(line, " "))
		}
	}
	return lines
}

// drawLegend returns the names and current figures of the series, in at most maxLines lines. The last line may be longer than width.
func drawLegend(c observe.Chart, width, maxLines int) []string {
	lines := []string{""}
	for i, s := range c.Series {
		part := styled(seriesColour(i), s.Name) + " " + s.Now
		last := &lines[len(lines)-1]
		switch {
		case i == 0:
			*last = part
		case len(lines) < maxLines && ansi.StringWidth(*last+"  "+part) > width:
			lines = append(lines, part)
		default:
			*last += "  " + part
		}
	}
	return lines
}

// drawChart returns plotHeight+3 lines: the title, the legend, the plot and the clock times. A legend of several lines shrinks the plot, but
// never below two lines.
func drawChart(c observe.Chart, width, plotHeight int) []string {
	legend := drawLegend(c, width, plotHeight/2)
	plotHeight -= len(legend) - 1
	p := newPlot(width-axisWidth-2, plotHeight)
	for i, s := range c.Series {
		for _, line := range s.Lines {
			for n, to := range line {
				p.connect(line[max(0, n-1)], to, seriesColour(i))
			}
		}
	}
	title := styled(bold, c.Title) + gap + styled(faint, c.Span)
	for _, e := range c.Elections {
		p.mark(e.X)
	}
	if len(c.Elections) > 0 {
		title += gap + styled(red, electionMark) + styled(faint, " election")
	}
	lines := append([]string{title}, legend...)
	for y, row := range p {
		label := map[int]string{0: c.Top, plotHeight - 1: c.Bottom}[y]
		var b strings.Builder
		b.WriteString(styled(faint, fitRight(label, axisWidth)+" │"))
		for _, cell := range row {
			b.WriteString(cell.String())
		}
		lines = append(lines, b.String())
	}
	return append(lines, styled(faint, drawTicks(c.Ticks, width)))
}

// drawTicks returns the line below a plot, with each time centred at its position. It leaves out times that do not fit.
func drawTicks(ticks []observe.Mark, width int) (line string) {
	const left = axisWidth + 2
	for _, t := range ticks {
		start := left + cellAt(t.X, width-left) - len(t.Text)/2
		if start > len(line) && start+len(t.Text) <= width {
			line = fit(line, start) + t.Text
		}
	}
	return line
}

// cellAt returns the column of a position from 0 to 1, in a plot that is width cells wide.
func cellAt(x float64, width int) int { return int(math.Round(x*float64(2*width-1))) / 2 }

// A plot is a grid of cells, with the top row first. Each cell is a Unicode Braille pattern, which has two columns of four dots.
type plot [][]plotCell

type plotCell struct {
	dots   rune
	colour string
	marked bool // there was an election at the cell's time
}

func (c plotCell) String() string {
	const emptyPattern = 0x2800
	if c.dots == 0 && c.marked {
		return styled(red, electionMark)
	} else if c.dots == 0 {
		return " "
	}
	return styled(c.colour, string(emptyPattern+c.dots))
}

func newPlot(width, height int) plot {
	p := make(plot, height)
	for y := range p {
		p[y] = make([]plotCell, width)
	}
	return p
}

// mark draws a vertical line behind the curves.
func (p plot) mark(x float64) {
	for _, row := range p {
		row[cellAt(x, len(row))].marked = true
	}
}

// connect draws a straight line.
func (p plot) connect(from, to observe.Point, colour string) {
	bits := [4][2]rune{{0x01, 0x08}, {0x02, 0x10}, {0x04, 0x20}, {0x40, 0x80}} // the bit of each dot, by row and column
	right := float64(2*len(p[0]) - 1)
	bottom := float64(4*len(p) - 1)
	steps := math.Ceil(max(1, math.Abs(to.X-from.X)*right, math.Abs(to.Y-from.Y)*bottom))
	dot := func(share, maxDot float64) int { return int(math.Round(min(max(share, 0), 1) * maxDot)) }
	for step := 0.0; step <= steps; step++ {
		x := dot(from.X+(to.X-from.X)*step/steps, right)
		y := dot(1-from.Y-(to.Y-from.Y)*step/steps, bottom)
		cell := &p[y/4][x/2]
		cell.dots |= bits[y%4][x%2]
		cell.colour = colour
	}
}
