package tracking_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestTrackerAuthors checks which client the Tracker gets as the author of a change or read.
func TestTrackerAuthors(t *testing.T) {
	t.Parallel()
	l, tracker := machinetest.NewLog(t), &machinetest.RecordingTracker{Keys: map[string]bool{}}
	l.M.Track(tracker)
	me, other := &logitem.Origin{Node: "me", Session: 1}, logitem.Origin{Node: "other", Session: 2, Request: 3}
	line := func(s string) [][]byte {
		var args [][]byte
		for w := range strings.FieldsSeq(s) {
			args = append(args, []byte(w))
		}
		return args
	}
	get := logitem.Header{Tracked: true}.Append(nil, line("get k"))
	for _, c := range []struct {
		name  string
		items [][]byte
		want  string
	}{
		{"without an author", [][]byte{logitem.Append(nil, 0, line("set k v"))}, "changed k, applied"},
		{"with an author", [][]byte{logitem.Header{Author: me}.Append(nil, line("set k v")), logitem.Append(nil, 0, line("del k"))},
			"changed k by me/1, changed k, applied"},
		{"a read", [][]byte{logitem.Header{Author: me, Tracked: true}.Append(nil, line("get k"))}, "read get k by me/1, applied"},
		{"a read that is not tracked", [][]byte{logitem.Header{Author: me}.Append(nil, line("get k"))}, "applied"},
		{"a transaction", [][]byte{fsm.Transaction(me, nil,
			[][]byte{logitem.Append(nil, 0, line("set k v")), get, logitem.Append(nil, 0, line("get j"))}),
			logitem.Append(nil, 0, line("del k"))}, "changed k by me/1, read get k by me/1, changed k, applied"},
		{"a transaction without an author", [][]byte{fsm.Transaction(nil, nil, [][]byte{get})}, "applied"},
		{"a client that is blocked", [][]byte{fsm.Blocking(other, 0, line("blmove from to left left 0"))}, "applied"},
		{"a blocked client that is served", [][]byte{logitem.Header{Author: me}.Append(nil, line("rpush from x"))},
			"changed from by me/1, changed to by other/2, changed from by other/2, applied"},
		{"a blocking command that need not wait", [][]byte{fsm.Blocking(other, 0, line("blpop to 0"))}, "changed to by other/2, applied"},
		{"a key with a deadline", [][]byte{logitem.Append(nil, 0, line("set k v px 1"))}, "changed k, applied"},
		{"that key expires", [][]byte{logitem.Header{Author: me}.Append(nil, line("incr n"))}, "changed k, changed n by me/1, applied"},
		{"all keys", [][]byte{logitem.Header{Author: me}.Append(nil, line("flushdb"))}, "flushed by me/1, applied"},
		{"two databases", [][]byte{logitem.Append(nil, 0, line("swapdb 0 1"))}, "flushed, applied"},
	} {
		tracker.Lines = nil
		l.Stamp += 10
		l.Apply(nil, c.items...)
		got := strings.Join(slices.Compact(tracker.Lines), ", ")
		if got != c.want {
			t.Errorf("%s: got %s\nwant %s", c.name, got, c.want)
		}
	}
	l.M.Track(nil)
	tracker.Lines = nil
	l.Apply(nil, logitem.Append(nil, 0, line("set k v")))
	if len(tracker.Lines) > 0 {
		t.Errorf("got calls after Track(nil): %s", tracker.Lines)
	}
}
