package top

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	tea "charm.land/bubbletea/v2"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// A model is the state of the program. Only the goroutine that calls Update and View uses it.
type model struct {
	ctx           context.Context
	options       Options
	width, height int

	nodeState
	viewState
}

// nodeState holds the watcher, and what its samples have shown about the node.
type nodeState struct {
	watcher       *watcher
	wantsNextNode bool
	addr          string          // the address of the node that answered last
	sample        *observe.Sample // the last successful sample; nil if there is none
	status        observe.Cell
	history       observe.History
}

// viewState is what the user is looking at.
type viewState struct {
	current int // index into observe.Views
	place
	earlier []place            // the places that Esc goes back to
	request int                // incremented when the view or query changes, so that outdated tables can be dropped
	cancel  context.CancelFunc // cancels the command that loads the table
	editing bool               // the user is typing a pattern
	input   string
}

// A place is a page in the user's browsing history: a query, its table, and the selected row.
type place struct {
	query    observe.Query
	table    observe.Table
	selected int // index of a row
}

// The names of the views that are neither live nor lists of keys.
const (
	searchView = "search"
	undoView   = "undo"
)

// placesKept limits how far Esc can go back: to the previous place, and to this many places before it.
const placesKept = 100

// newModel connects to the node, and returns the initial model.
func newModel(ctx context.Context, o Options) (*model, error) {
	conn, err := o.connect(ctx, o.Addr)
	if err != nil && !observe.Refused(err, "LOADING") {
		return nil, err
	}
	m := &model{ctx: ctx, options: o}
	m.watcher = &watcher{Options: o, conn: conn}
	m.addr = o.Addr
	m.cancel = func() {}
	m.status = observe.Cell{Text: "Connecting…", Tone: observe.Faint}
	return m, nil
}

func (m *model) view() observe.View { return observe.Views()[m.current] }

// Init implements tea.Model.
func (m *model) Init() tea.Cmd { return m.sampleCommand() }

// Update implements tea.Model.
func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case due:
		return m, m.sampleCommand()
	case sampled:
		m.record(msg)
		next := tea.Tick(observe.Interval-time.Since(msg.began), func(time.Time) tea.Msg { return due{} })
		if m.table.Changing {
			return m, tea.Batch(next, m.refreshCommand())
		}
		return m, next
	case loaded:
		m.show(msg)
	case tea.KeyPressMsg:
		if m.editing && msg.String() != "ctrl+c" {
			return m, m.edit(msg)
		}
		return m, m.press(msg.String())
	}
	return m, nil
}

func (m *model) record(s sampled) {
	if s.loaded != nil {
		m.show(*s.loaded)
	}
	switch {
	case observe.Refused(s.err):
		m.addr = s.addr
		m.sample = nil
		m.status = observe.Cell{Text: s.err.Error(), Tone: observe.Warning}
	case s.err != nil:
		m.status = observe.Cell{Text: observe.Printable(fmt.Sprintf("No answer from %s: %v", s.addr, s.err)), Tone: observe.Bad}
	default:
		m.addr = s.addr
		m.sample = s.sample
		m.status = s.sample.Status()
		m.history.Add(s.sample)
	}
}

func (m *model) show(l loaded) {
	if l.request == m.request {
		m.table = l.table
		m.move(0)
	}
}

// move moves the selection by a number of rows.
func (m *model) move(rows int) { m.selected = max(0, min(m.selected+rows, len(m.table.Rows)-1)) }

// press handles a keystroke.
func (m *model) press(key string) tea.Cmd {
	views := len(observe.Views())
	moves := map[string]int{"up": -1, "k": -1, "down": 1, "j": 1, "pgup": -m.height / 2, "pgdown": m.height / 2,
		"home": -len(m.table.Rows), "end": len(m.table.Rows)}
	n, _ := strconv.Atoi(key)
	switch {
	case key == "q" || key == "ctrl+c":
		return tea.Quit
	case n >= 1 && n <= views:
		return m.switchTo(n - 1)
	case key == "tab" || key == "right":
		return m.switchTo((m.current + 1) % views)
	case key == "shift+tab" || key == "left":
		return m.switchTo((m.current + views - 1) % views)
	case key == "n":
		m.wantsNextNode = true
	case moves[key] != 0:
		m.move(moves[key])
	case !m.view().Live:
		return m.pressInBrowser(key)
	case key == "enter" && m.current != 0 && m.opens() != nil: // the event of a flush
		q := *m.opens()
		m.current = slices.IndexFunc(observe.Views(), func(v observe.View) bool { return v.Name == undoView })
		return m.start(q)
	}
	return nil
}

// opens returns the query that opens the selected row, or nil.
func (m *model) opens() *observe.Query {
	if len(m.table.Rows) == 0 {
		return nil
	}
	return m.table.Rows[m.selected].Opens
}

// listsKeys reports whether the current view lists the keys of a database.
func (m *model) listsKeys() bool {
	v := m.view()
	return !v.Live && v.Name != searchView && v.Name != undoView
}

// pressInBrowser handles the keystrokes that work only in the views that are not live.
func (m *model) pressInBrowser(key string) tea.Cmd {
	firstPage := observe.Query{DB: m.query.DB, Pattern: m.query.Pattern, Prefix: m.query.Prefix}
	filter, text := m.filter()
	switch {
	case key == "/" && filter != "":
		m.editing = true
		m.input = text
	case key == "+" && m.listsKeys():
		firstPage.DB++
		return m.start(firstPage)
	case key == "-" && m.listsKeys() && firstPage.DB > 0:
		firstPage.DB--
		return m.start(firstPage)
	case key == "r":
		m.goTo(place{query: m.query})
		return m.loadCommand()
	case key == "space" && m.table.Next != nil:
		return m.follow(*m.table.Next)
	case key == "enter" && m.opens() != nil:
		return m.follow(*m.opens())
	case (key == "esc" || key == "backspace") && len(m.earlier) > 0:
		last := len(m.earlier) - 1
		m.goTo(m.earlier[last])
		m.earlier = m.earlier[:last]
	}
	return nil
}

// filter returns the name and the text of the current view's filter. name is empty if the view has no filter.
func (m *model) filter() (name, text string) {
	switch {
	case m.query.HasIndex:
		return "Query", m.query.Search
	case m.view().Tree:
		return "Prefix", m.query.Prefix
	case m.listsKeys():
		return "Pattern", m.query.Pattern
	}
	return "", ""
}

// edit handles a keystroke while the user types a pattern.
func (m *model) edit(key tea.KeyPressMsg) tea.Cmd {
	switch key.String() {
	case "enter":
		m.editing = false
		if m.query.HasIndex {
			return m.follow(observe.Query{HasIndex: true, Index: m.query.Index, Search: m.input})
		} else if m.view().Tree {
			return m.start(observe.Query{DB: m.query.DB, Prefix: m.input})
		}
		return m.start(observe.Query{DB: m.query.DB, Pattern: m.input})
	case "esc":
		m.editing = false
	case "backspace":
		_, size := utf8.DecodeLastRuneInString(m.input)
		m.input = m.input[:len(m.input)-size]
	default:
		m.input += key.Text
	}
	return nil
}

// goTo shows a place, and cancels the loading of the current one.
func (m *model) goTo(p place) {
	m.cancel()
	m.request++
	m.place = p
}

func (m *model) switchTo(view int) tea.Cmd {
	m.current = view
	return m.start(observe.Query{DB: m.query.DB})
}

// start shows the current view with a new query. It does not load a view that is only loaded on request.
func (m *model) start(q observe.Query) tea.Cmd {
	m.earlier = nil
	m.goTo(place{query: q})
	if m.view().OnRequest {
		m.table = observe.Table{Title: fmt.Sprintf("%s in database %d", m.view().Title, q.DB),
			Note: "Press r to measure keys for up to ten seconds."}
		return nil
	}
	return m.loadCommand()
}

// follow shows the query that a row or a table refers to.
func (m *model) follow(q observe.Query) tea.Cmd {
	m.earlier = append(slices.Delete(m.earlier, 0, max(0, len(m.earlier)-placesKept)), m.place)
	m.goTo(place{query: q})
	return m.loadCommand()
}
