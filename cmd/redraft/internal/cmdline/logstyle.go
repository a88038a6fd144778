package cmdline

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/server/config"
)

// A LogStyle is the format of a log, as the parameters log-format and log-timestamp-format choose it. A node updates the style of its log
// while it runs. Any goroutine may use a LogStyle.
type LogStyle struct {
	formats atomic.Pointer[formats]
	leads   atomic.Pointer[func() bool] // nil until the node has opened its stores
}

// formats holds the values of log-format and log-timestamp-format.
type formats struct{ line, timestamp string }

// newLogStyle returns the style that c chooses.
func newLogStyle(c *config.Config) *LogStyle {
	s := new(LogStyle)
	s.formats.Store(&formats{c.Get("log-format"), c.Get("log-timestamp-format")})
	return s
}

// IsJSON reports whether each line is a JSON object.
func (s *LogStyle) IsJSON() bool { return s.formats.Load().line == "json" }

// isLeader reports whether the node that logs in this style is the leader.
func (s *LogStyle) isLeader() bool {
	leads := s.leads.Load()
	return leads != nil && (*leads)()
}

// Logger returns a logger that writes each line to out with a single call. It drops the lines below level.
func (s *LogStyle) Logger(out io.Writer, level slog.Leveler) *slog.Logger {
	return slog.New(logHandler{style: s, level: level, out: out, mu: new(sync.Mutex)})
}

// Plain returns a writer for lines of text that are not part of the log, such as the error with which a node exits. While the style is
// JSON, each line becomes a message with the given level, so that a program that collects all output can parse it. Otherwise the text goes
// to out unchanged. Each write must consist of whole lines.
func (s *LogStyle) Plain(out io.Writer, level slog.Level) io.Writer {
	return plainWriter{style: s, out: out, log: s.Logger(out, level), level: level}
}

type plainWriter struct {
	style *LogStyle
	out   io.Writer
	log   *slog.Logger // writes to out
	level slog.Level
}

func (w plainWriter) Write(text []byte) (int, error) {
	if !w.style.IsJSON() {
		return w.out.Write(text)
	}
	for line := range strings.Lines(string(text)) {
		w.log.Log(context.Background(), w.level, strings.TrimPrefix(strings.TrimSuffix(line, "\n"), "redraft: "))
	}
	return len(text), nil
}

// logHandler implements slog.Handler, and the interface through which package node updates the style.
type logHandler struct {
	style *LogStyle
	level slog.Leveler
	out   io.Writer
	mu    *sync.Mutex // guards out; shared with the handlers that are derived from this one

	attrs  []slog.Attr // from WithAttrs, flattened
	prefix string      // the names from WithGroup, each followed by a dot
}

// SetFormats changes the style to the given values of log-format and log-timestamp-format.
func (h logHandler) SetFormats(line, timestamp string) {
	h.style.formats.Store(&formats{line, timestamp})
}

// SetLeads sets the function that reports whether the node is the leader.
func (h logHandler) SetLeads(leads func() bool) { h.style.leads.Store(&leads) }

func (h logHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.level.Level()
}

func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.attrs = appendFlat(slices.Clip(h.attrs), h.prefix, attrs...)
	return h
}

func (h logHandler) WithGroup(name string) slog.Handler {
	if name != "" {
		h.prefix += name + "."
	}
	return h
}

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	m := message{time: r.Time, level: r.Level, text: r.Message, leader: h.style.isLeader(), attrs: slices.Clip(h.attrs)}
	for a := range r.Attrs {
		m.attrs = appendFlat(m.attrs, h.prefix, a)
	}
	line := m.format(*h.style.formats.Load())
	h.mu.Lock()
	defer h.mu.Unlock()
	_, err := h.out.Write(line)
	return err
}

// appendFlat appends attrs to list, with prefix before their keys. It replaces a group with its members.
func appendFlat(list []slog.Attr, prefix string, attrs ...slog.Attr) []slog.Attr {
	for _, a := range attrs {
		a.Value = a.Value.Resolve()
		isGroup := a.Value.Kind() == slog.KindGroup
		switch {
		case isGroup && a.Key == "":
			list = appendFlat(list, prefix, a.Value.Group()...)
		case isGroup:
			list = appendFlat(list, prefix+a.Key+".", a.Value.Group()...)
		case a.Key != "" || a.Value.Any() != nil:
			list = append(list, slog.Attr{Key: prefix + a.Key, Value: a.Value})
		}
	}
	return list
}
