package machinetest

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// ObserveAll returns an argument for Machine.Observe that always chooses o, so that o gets all events.
func ObserveAll(o fsm.Observer) func(string, bool) fsm.Observer {
	return func(string, bool) fsm.Observer { return o }
}

// RecordMessages records the messages that a machine publishes, and its keyspace events. The receivers argument is the number that PUBLISH
// will reply with.
func (l *Log) RecordMessages(receivers int) *[]string {
	var lines []string
	l.M.Deliver(func(p fsm.Publication) int {
		lines = append(lines, fmt.Sprintf("%s %s %v", p.Channel, p.Message, p.Shard))
		return receivers
	})
	l.M.SetAudience(fsm.Audience{Count: func(fsm.Publication) int { return receivers }})
	l.M.Observe(ObserveAll(func(_ fsm.EventClass, event string, _ int, key []byte) { lines = append(lines, event+" "+string(key)) }))
	return &lines
}

// RecordingTracker is a Tracker that records its calls.
type RecordingTracker struct {
	Keys       map[string]bool
	WasFlushed bool
	Lines      []string
}

// Changed implements fsm.Tracker.
func (l *RecordingTracker) Changed(author *logitem.Origin, key []byte) {
	l.Keys[string(key)] = true
	l.note("changed", author, string(key))
}

// Flushed implements fsm.Tracker.
func (l *RecordingTracker) Flushed(author *logitem.Origin) {
	l.WasFlushed = true
	l.note("flushed", author)
}

// Read implements fsm.Tracker.
func (l *RecordingTracker) Read(author *logitem.Origin, spec *command.Spec, args [][]byte) {
	l.note("read", author, spec.Name, string(args[1]))
}

// Applied implements fsm.Tracker.
func (l *RecordingTracker) Applied() { l.note("applied", nil) }

func (l *RecordingTracker) note(what string, author *logitem.Origin, words ...string) {
	line := strings.Join(append([]string{what}, words...), " ")
	if author != nil {
		line += fmt.Sprintf(" by %s/%d", author.Node, author.Session)
	}
	l.Lines = append(l.Lines, line)
}
