package cluster

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
)

// lineCounter is a slog.Handler that counts the messages that contain the text wanted.
type lineCounter struct {
	wanted string
	count  atomic.Int64
	last   atomic.Pointer[slog.Record]
}

// attr returns an attribute of the last line that was counted, or "" if there is no such line or attribute.
func (l *lineCounter) attr(key string) string {
	line := l.last.Load()
	if line == nil {
		return ""
	}
	for a := range line.Attrs {
		if a.Key == key {
			return a.Value.String()
		}
	}
	return ""
}

func (l *lineCounter) logger() *slog.Logger { return slog.New(l) }

func (l *lineCounter) Enabled(context.Context, slog.Level) bool { return true }

func (l *lineCounter) Handle(ctx context.Context, r slog.Record) error {
	if h := testLog().Handler(); h.Enabled(ctx, r.Level) {
		_ = h.Handle(ctx, r)
	}
	if strings.Contains(r.Message, l.wanted) {
		l.last.Store(new(r.Clone()))
		l.count.Add(1)
	}
	return nil
}

func (l *lineCounter) WithAttrs([]slog.Attr) slog.Handler { return l }
func (l *lineCounter) WithGroup(string) slog.Handler      { return l }
