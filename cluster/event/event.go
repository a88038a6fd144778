// Package event marks the lines of a node's diagnostic log that tell the node's history, and keeps the newest of them for INFO.
//
// An event is a line of the log with the attribute that [Kind.Attr] returns. Its message is one sentence that makes sense without the
// other attributes. A [Journal] wraps the logger's slog.Handler, so the log and INFO cannot disagree.
package event

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"
)

// A Kind says what an event is about. Operators and programs rely on the names.
type Kind string

// The kinds of events.
const (
	Election   Kind = "election"   // a node has become the leader
	Membership Kind = "membership" // a node was added or removed, or its vote or address has changed
	Snapshot   Kind = "snapshot"   // a snapshot was taken, loaded, sent or installed
	Recovery   Kind = "recovery"   // a node has lost data, or is back after that
	Flush      Kind = "flush"      // databases were emptied or swapped, or such a change can no longer be undone
	Outage     Kind = "outage"     // a node has gone down, or is back
)

const (
	attrKey   = "event" // the key of the attribute that marks an event
	maxEvents = 100     // how many events a Journal keeps
	// maxFlushEvents is how many of those events may be flushes. Clients can cause any number of flushes, which must not displace other
	// events.
	maxFlushEvents = 40
)

// Attr returns the attribute that makes a line an event. It has to be given with the line itself, not with slog.Logger.With. The
// level of the line has to be info or higher.
func (k Kind) Attr() slog.Attr { return slog.String(attrKey, string(k)) }

// Subject returns the name of a group for use in messages: "the cluster" for group 0, which all nodes are in, and "group N" otherwise.
func Subject(group int) string {
	if group == 0 {
		return "the cluster"
	}
	return "group " + strconv.Itoa(group)
}

// Of returns " of group N" for a data group, and nothing for group 0.
func Of(group int) string {
	if group == 0 {
		return ""
	}
	return " of " + Subject(group)
}

// A Journal keeps the last 100 events. The zero value is empty. Its methods may be called from any goroutine.
type Journal struct {
	mu      sync.Mutex
	records []record // the oldest first
	count   uint64   // the number of events so far
}

type record struct {
	number     uint64
	at         time.Time
	kind, text string
}

// Each calls f for each event, the oldest first. The first event since the start has the number 0.
func (j *Journal) Each(f func(number uint64, at time.Time, kind, text string)) {
	j.mu.Lock()
	records := slices.Clone(j.records)
	j.mu.Unlock()
	for _, r := range records {
		f(r.number, r.at, r.kind, r.text)
	}
}

func (j *Journal) add(at time.Time, kind, text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	var flushes []int
	for i, r := range j.records {
		if r.kind == string(Flush) {
			flushes = append(flushes, i)
		}
	}
	if kind == string(Flush) && len(flushes) == maxFlushEvents {
		j.records = slices.Delete(j.records, flushes[0], flushes[0]+1)
	} else if len(j.records) == maxEvents {
		j.records = slices.Delete(j.records, 0, 1)
	}
	j.records = append(j.records, record{j.count, at, kind, text})
	j.count++
}

// Watch returns a logger that writes to log, and adds each event to the Journal, even if log discards lines of the event's level.
func (j *Journal) Watch(log *slog.Logger) *slog.Logger { return slog.New(handler{j, log.Handler()}) }

// handler implements slog.Handler.
type handler struct {
	journal *Journal
	next    slog.Handler
}

func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.next.Enabled(ctx, level)
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == attrKey {
			h.journal.add(r.Time, a.Value.String(), r.Message)
		}
		return true
	})
	if !h.next.Enabled(ctx, r.Level) {
		return nil
	}
	return h.next.Handle(ctx, r)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.journal, h.next.WithAttrs(attrs)}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.journal, h.next.WithGroup(name)}
}
