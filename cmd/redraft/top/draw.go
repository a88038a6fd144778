package top

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// Parameters of the SGR escape sequence (ECMA-48). The colours come from the terminal's own palette, so they suit its background.
const (
	bold    = "1"
	faint   = "2"
	reverse = "7"
	red     = "31"
	green   = "32"
	yellow  = "33"
	blue    = "34"
	magenta = "35"
	cyan    = "36"
)

const gap = "   " // between columns

// jsonLine is the kind of a column that has a line of JSON in each row.
const jsonLine observe.Kind = "json"

func styled(style, text string) string {
	if style == "" || text == "" {
		return text
	}
	return "\x1b[" + style + "m" + text + "\x1b[m"
}

func styleOf(t observe.Tone) string {
	return map[observe.Tone]string{observe.Good: green, observe.Warning: yellow, observe.Bad: red, observe.Faint: faint,
		observe.Accent: blue}[t]
}

// fit truncates a text, or pads it with spaces, to a width in cells.
func fit(text string, width int) string {
	if ansi.StringWidth(text) > width {
		text = ansi.Truncate(text, width, "…")
	}
	return text + strings.Repeat(" ", max(0, width-ansi.StringWidth(text)))
}

// fitRight is like fit, but with the spaces on the left.
func fitRight(text string, width int) string {
	return fit(strings.Repeat(" ", max(0, width-ansi.StringWidth(text)))+text, width)
}

// View implements tea.Model.
func (m *model) View() tea.View {
	v := tea.NewView(strings.Join(m.draw(), "\n"))
	v.AltScreen = true
	return v
}

// draw returns the lines of the screen.
func (m *model) draw() []string {
	width, height := max(1, m.width-2), max(1, m.height-1) // without the margins and the last line
	lines := append(m.drawHeader(), "")
	if m.current == 0 && m.sample != nil {
		const eventLines = 7 // reserved for the recent events
		lines = append(lines, drawProblems(m.sample.Problems(), width)...)
		lines = append(append(lines, drawTable(m.sample.Nodes(), -1, width, height)...), "")
		for _, t := range []observe.Table{m.sample.Work(), m.sample.Zones(), m.sample.Groups(), m.sample.Backups()} {
			if len(t.Rows) > 0 {
				lines = append(append(lines, drawTable(t, -1, width, height-len(lines))...), "")
			}
		}
		if note := m.history.Note(); note != "" {
			lines = append(lines, styled(faint, note))
		}
		lines = append(lines, drawCharts(m.history.Charts(), width, height-len(lines)-eventLines)...)
	}
	if scope := m.view().Scope; scope != "" {
		lines = slices.Insert(lines, len(lines)-1, styled(faint, scope))
	}
	for _, t := range m.table.Details {
		lines = append(append(lines, m.drawDetail(t, width, height)...), "")
	}
	selected := m.selected
	if m.current == 0 {
		selected = -1
	}
	lines = append(lines, drawTable(m.table, selected, width, height-len(lines)-1)...)
	lines = append(lines, make([]string, height)...)[:height] // pad or truncate to height
	lines = append(lines, m.drawHelp())
	for i, line := range lines {
		lines[i] = " " + fit(line, width)
	}
	return lines
}

func (m *model) drawHeader() []string {
	status := styled(styleOf(m.status.Tone), "● "+m.status.Text)
	lines := []string{m.drawMenu(), "", styled(bold, observe.Printable(m.addr)) + gap + status, ""}
	if m.sample == nil {
		return lines
	}
	for _, f := range m.sample.Facts() {
		fact := styled(faint, f.Name) + " " + f.Value
		last := &lines[len(lines)-1]
		switch {
		case *last == "":
			*last = fact
		case ansi.StringWidth(*last+gap+fact) > m.width-2:
			lines = append(lines, fact)
		default:
			*last += gap + fact
		}
	}
	return lines
}

// drawMenu returns the line with the tabs. If the line is too narrow, the first tabs lose their titles until the rest fits.
func (m *model) drawMenu() string {
	var tabs []string
	for i, v := range observe.Views() {
		tabs = append(tabs, fmt.Sprintf("%d %s", i+1, v.Title))
	}
	tabs[m.current] = styled(reverse, tabs[m.current])
	if named := styled(bold+";"+red, "redraft") + gap + strings.Join(tabs, "  "); ansi.StringWidth(named) <= m.width-2 {
		return named
	}
	for i := 0; i < m.current && ansi.StringWidth(strings.Join(tabs, "  ")) > m.width-2; i++ {
		tabs[i] = fmt.Sprint(i + 1)
	}
	return strings.Join(tabs, "  ")
}

// drawDetail returns the lines for one of the Details of the current table. height is that of the whole screen.
func (m *model) drawDetail(t observe.Table, width, height int) []string {
	const headLines = 2 // title and heading
	switch {
	case m.view().Name == undoView:
		return drawSteps(t, width)
	case !m.query.HasIndex:
		return drawTable(t, -1, width, height/5)
	case len(t.Rows) <= max(1, height/4-headLines):
		return drawTable(t, -1, width, height)
	}
	var fields []string // a long schema must leave room for the results, so it has only the names and types
	for _, row := range t.Rows {
		fields = append(fields, row.Cells[0].Text+" "+styled(faint, row.Cells[1].Text))
	}
	text := ansi.Truncate(styled(bold, t.Title)+gap+strings.Join(fields, ", "), width*max(1, height/8), "…")
	return strings.Split(ansi.Wrap(text, width, ""), "\n")
}

// drawSteps returns the steps that undo a flush. Their commands are wrapped rather than truncated, so that the user can copy them.
func drawSteps(t observe.Table, width int) []string {
	lines := drawTable(observe.Table{Title: t.Title, Note: t.Note}, -1, width, 0)
	for _, row := range t.Rows {
		lines = append(lines, styled(faint, row.Cells[0].Text+". "+row.Cells[1].Text))
		lines = append(lines, wrapCommand(row.Cells[2].Text, width)...)
	}
	return lines
}

// wrapCommand breaks a shell command into lines. It breaks only between words, because a copy includes the screen's left margin. Each
// backslash is in the last column, so that no padding follows it.
func wrapCommand(command string, width int) (lines []string) {
	const continuation = ` \`
	room := width - len(continuation)
	line := ""
	for _, word := range regexp.MustCompile(`(?:'[^']*'|\\.|\S)+`).FindAllString(command, -1) {
		switch {
		case ansi.StringWidth(word) > room:
			return append(strings.Split(ansi.Hardwrap(command, width, true), "\n"), styled(faint, "Widen the window to copy this command."))
		case line == "":
			line = word
		case ansi.StringWidth(line+" "+word) <= room:
			line += " " + word
		default:
			lines = append(lines, fit(line, room)+continuation)
			line = word
		}
	}
	return append(lines, line)
}

// drawProblems returns the most severe problems. They are wrapped rather than truncated, because each ends with advice.
func drawProblems(t observe.Table, width int) (lines []string) {
	const maxShown = 3
	for _, row := range t.Rows[:min(len(t.Rows), maxShown)] {
		text := styled(styleOf(row.Cells[0].Tone), row.Cells[0].Text+":") + " " + row.Cells[1].Text
		lines = append(lines, strings.Split(ansi.Wrap(text, width, ""), "\n")...)
	}
	if len(t.Rows) > maxShown {
		lines = append(lines, styled(faint, fmt.Sprintf("`redraft status` lists %d more.", len(t.Rows)-maxShown)))
	}
	if len(lines) > 0 {
		lines = append(lines, "")
	}
	return lines
}

// drawHelp returns the last line of the screen, which lists the available keystrokes, or shows the filter that is being typed.
func (m *model) drawHelp() string {
	filter, text := m.filter()
	if m.editing {
		return filter + ": " + observe.Printable(m.input) + styled(reverse, " ")
	}
	keys := []string{"q quit", fmt.Sprintf("1-%d view", len(observe.Views())), "n next node"}
	if !m.view().Live {
		keys = []string{"q quit", "enter open", "r reload"}
	} else if m.current != 0 && m.opens() != nil {
		keys = append(keys, "↑↓ scroll", "enter undo")
	} else if m.current != 0 {
		keys = append(keys, "↑↓ scroll")
	}
	if m.listsKeys() {
		keys = slices.Insert(keys, 2, "+/- database")
	}
	if filter != "" {
		keys = slices.Insert(keys, 2, "/ "+strings.ToLower(filter)+" "+observe.Printable(text))
	}
	if len(m.earlier) > 0 {
		keys = slices.Insert(keys, 1, "esc back")
	}
	if m.table.Next != nil {
		keys = slices.Insert(keys, 1, "space next page")
	}
	for i, k := range keys {
		key, meaning, _ := strings.Cut(strings.TrimSpace(k), " ")
		keys[i] = styled(bold, key) + " " + styled(faint, meaning)
	}
	return strings.Join(keys, gap)
}

// drawTable returns the lines of a table: as many rows as fit into height, including the selected row. That row is highlighted, and its
// long texts wrap. selected is -1 if no row is selected.
func drawTable(t observe.Table, selected, width, height int) []string {
	lines := []string{styled(bold, t.Title)}
	if t.Note != "" {
		lines = append(lines, strings.Split(ansi.Wrap(t.Note, width, ""), "\n")...)
	}
	if len(t.Rows) == 0 {
		return lines
	}
	widths := columnWidths(t, width)
	var heading []observe.Cell
	for _, c := range t.Columns {
		heading = append(heading, observe.Cell{Text: c.Name, Tone: observe.Faint})
	}
	lines = append(lines, drawRow(t.Columns, widths, heading))
	var rows []string
	firstVisible := 0
	skipped := max(0, selected-max(0, height)) // rows that are too far above the selected row to be visible
	selected -= skipped
	for i, row := range t.Rows[skipped:min(len(t.Rows), skipped+2*max(0, height)+1)] {
		if i != selected {
			rows = append(rows, drawRow(t.Columns, widths, row.Cells))
			continue
		}
		rows = append(rows, drawSelected(t.Columns, widths, row)...)
		firstVisible = min(i, max(0, len(rows)+len(lines)-height))
	}
	return append(lines, rows[firstVisible:min(len(rows), firstVisible+max(0, height-len(lines)))]...)
}

// columnWidths returns the widths that the columns need. If their sum exceeds width, it narrows the widest Data and Prose columns. The edge
// of the screen cuts off whatever still does not fit.
func columnWidths(t observe.Table, width int) []int {
	const narrowest = 12
	widths := make([]int, len(t.Columns))
	excess := len(gap)*(len(t.Columns)-1) - width
	for i, c := range t.Columns {
		widths[i] = max(1, ansi.StringWidth(c.Name))
		for _, row := range t.Rows {
			widths[i] = max(widths[i], min(width, ansi.StringWidth(row.Cells[i].Text)))
		}
		excess += widths[i]
	}
	for ; excess > 0; excess-- {
		widest := -1
		maxWidth := narrowest
		for i := range widths {
			if kind := t.Columns[i].Kind; (kind == observe.Data || kind == observe.Prose || kind == jsonLine) && widths[i] > maxWidth {
				widest, maxWidth = i, widths[i]
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
	return widths
}

func drawRow(columns []observe.Column, widths []int, cells []observe.Cell) string {
	var parts []string
	for i, c := range cells {
		text := fit(c.Text, widths[i])
		if columns[i].Kind == observe.Figure {
			text = fitRight(c.Text, widths[i])
		} else if columns[i].Kind == jsonLine && c.Tone == "" {
			text = fit(highlight(c.Text), widths[i])
		}
		parts = append(parts, styled(styleOf(c.Tone), text))
	}
	return strings.Join(parts, gap)
}

// highlight returns a line of JSON in colours.
func highlight(line string) string {
	var b strings.Builder
	for _, c := range observe.HighlightJSON(line) {
		b.WriteString(styled(styleOf(c.Tone), c.Text))
	}
	return b.String()
}

// drawSelected draws a highlighted row, wrapping long cells instead of truncating them. It formats JSON that has only a few lines.
func drawSelected(columns []observe.Column, widths []int, row observe.Row) (lines []string) {
	const maxJSONLines = 12
	cells := slices.Clone(row.Cells)
	if len(row.JSON) > 0 && len(row.JSON) <= maxJSONLines {
		cells[len(cells)-1].Text = strings.Join(row.JSON, "\n")
	}
	var parts [][]observe.Cell // the cells of each screen line
	for i, c := range cells {
		for n, text := range strings.Split(ansi.Hardwrap(c.Text, widths[i], true), "\n") {
			if n == len(parts) {
				parts = append(parts, make([]observe.Cell, len(cells)))
			}
			parts[n][i].Text = text
		}
	}
	for _, line := range parts {
		lines = append(lines, styled(reverse, ansi.Strip(drawRow(columns, widths, line))))
	}
	return lines
}
