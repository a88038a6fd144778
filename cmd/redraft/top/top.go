// Package top shows a node and its cluster in a terminal. It has the same views as the web console.
//
// It is a Bubble Tea program: Update changes the model for each message, and View draws the model. Anything that waits for the network runs
// as a command on another goroutine, and returns a message. One chain of such commands takes a sample every second. Other commands load the
// table of a view, each over its own connection, so that they can be cancelled.
package top

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// Options say which node to watch.
type Options struct {
	Addr  string // host:port for clients
	Login observe.Login
	// Dial connects to this node, or to another member. It must give up after a few seconds.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Run uses the terminal until the user quits. It fails if the node cannot be reached at the start, or rejects the user. If the node stops
// answering later, Run switches to another member.
func Run(ctx context.Context, o Options) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m, err := newModel(ctx, o)
	if err != nil {
		return err
	}
	_, err = tea.NewProgram(m, tea.WithContext(ctx), tea.WithFPS(20)).Run()
	if errors.Is(err, tea.ErrInterrupted) {
		return nil
	}
	return err
}

func (o Options) connect(ctx context.Context, addr string) (*observe.Conn, error) {
	conn, err := o.Dial(ctx, addr)
	if err != nil {
		return nil, errors.New(observe.Printable(err.Error())) // the error may quote the server's certificate, so escape it
	}
	return observe.Open(ctx, conn, "redraft-top", o.Login)
}

// A watcher takes the samples. One command at a time uses it.
type watcher struct {
	Options
	conn   *observe.Conn // the connection to Addr; may be nil
	others []string      // the members to try next
}

// sample takes a sample. If the node does not answer, the next call tries another member.
func (w *watcher) sample(ctx context.Context) (s *observe.Sample, err error) {
	if w.conn == nil {
		w.conn, err = w.connect(ctx, w.Addr)
	}
	if err == nil {
		s, err = w.conn.Sample()
	}
	stillUsable := w.conn != nil && observe.Refused(err) && !observe.NeedsLogin(err)
	switch {
	case err == nil && len(s.Others()) > 0: // a node that is starting does not know the other members yet
		w.others = s.Others()
	case err != nil && !stillUsable:
		w.moveOn()
	}
	return s, err
}

// moveOn switches to the next member, if there is one.
func (w *watcher) moveOn() {
	if w.conn != nil {
		w.conn.Close()
		w.conn = nil
	}
	if len(w.others) > 0 {
		previous := w.Addr
		w.Addr = w.others[0]
		w.others = slices.Concat(w.others[1:], []string{previous})
	}
}

// sampled is the message with the result of one sample.
type sampled struct {
	addr   string
	began  time.Time
	sample *observe.Sample // nil if there is an error
	err    error
	loaded *loaded // the table of the view, if the view is live
}

// due is the message that the next sample is due.
type due struct{}

// loaded is the message with the table of a view.
type loaded struct {
	request int // see viewState.request
	table   observe.Table
}

// load reads the table of a view. An error is shown as the table's Note.
func load(conn *observe.Conn, view observe.View, q observe.Query, request int) loaded {
	table, err := view.Load(conn, q)
	if err != nil {
		table.Note = err.Error()
	}
	isWholeValue := len(table.Rows) == 1 && (table.Type == "string" || table.Type == "ReJSON-RL")
	if isWholeValue && table.Rows[0].JSON != nil { // a row for each line, so that the user can scroll
		lines := table.Rows[0].JSON
		table.Columns = []observe.Column{{Name: "JSON", Kind: jsonLine}}
		table.Rows = nil
		for _, line := range lines {
			table.Rows = append(table.Rows, observe.Row{Cells: []observe.Cell{{Text: line}}})
		}
	}
	return loaded{request, table}
}

// sampleCommand returns the command that takes the next sample.
func (m *model) sampleCommand() tea.Cmd {
	ctx := m.ctx
	w := m.watcher
	view := m.view()
	request := m.request
	moveOn := m.wantsNextNode
	m.wantsNextNode = false
	return func() tea.Msg {
		if moveOn {
			w.moveOn()
		}
		s := sampled{addr: w.Addr, began: time.Now()}
		s.sample, s.err = w.sample(ctx)
		if w.conn != nil && view.Live {
			s.loaded = new(load(w.conn, view, observe.Query{}, request))
		}
		return s
	}
}

// loadCommand returns the command that loads the current view with the current query.
func (m *model) loadCommand() tea.Cmd {
	m.table = observe.Table{Title: m.view().Title, Note: "Loading…"}
	return m.refreshCommand()
}

// refreshCommand is like loadCommand, but the current table stays on the screen in the meantime.
func (m *model) refreshCommand() tea.Cmd {
	ctx, cancel := context.WithCancel(m.ctx)
	m.cancel = cancel
	m.table.Changing = false // one refresh at a time
	o := m.options
	addr := m.addr
	view := m.view()
	q := m.query
	request := m.request
	return func() tea.Msg {
		defer cancel()
		conn, err := o.connect(ctx, addr)
		if err != nil {
			return loaded{request, observe.Table{Title: view.Title, Note: err.Error()}}
		}
		return load(conn, view, q, request)
	}
}
