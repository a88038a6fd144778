package testbed

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// Line is a line of a timeline.
type Line struct {
	At   time.Time
	Who  string // a node or a client; empty for the test itself
	What string
}

// Journal records what a test does to a cluster. Any goroutine may use it.
type Journal struct {
	mu    sync.Mutex
	lines []Line
}

// Note records an action that happens now.
func (j *Journal) Note(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, Line{At: time.Now(), What: fmt.Sprintf(format, args...)})
}

// Lines returns what was recorded so far.
func (j *Journal) Lines() []Line {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.lines)
}

// Timeline formats lines in chronological order. It prints their times as seconds since start.
func Timeline(start time.Time, lines []Line) string {
	var b strings.Builder
	for _, l := range slices.SortedStableFunc(slices.Values(lines), func(a, b Line) int { return a.At.Compare(b.At) }) {
		if l.Who == "" {
			l.Who = "=="
		}
		fmt.Fprintf(&b, "%10.4f %-4s %s\n", l.At.Sub(start).Seconds(), l.Who, l.What)
	}
	return b.String()
}

// ReadLog parses the log of a node. A line without a time, as in a stack trace, gets the time of the line before it.
func ReadLog(who, path string) (lines []Line, err error) {
	log, err := os.ReadFile(path)
	var at time.Time
	for raw := range bytes.Lines(log) {
		line := strings.TrimSuffix(string(raw), "\n")
		if rest, ok := strings.CutPrefix(line, "time="); ok {
			stamp, text, _ := strings.Cut(rest, " ")
			if t, err := time.Parse(time.RFC3339Nano, stamp); err == nil {
				at, line = t, text
			}
		}
		lines = append(lines, Line{at, who, line})
	}
	return lines, err
}
