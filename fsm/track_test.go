package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// recordingTracker is a Tracker that records its calls.
type recordingTracker struct {
	changed map[string]bool
	flushed bool
	lines   []string
}

func (l *recordingTracker) Changed(author *logitem.Origin, key []byte) {
	l.changed[string(key)] = true
	l.note("changed", author, string(key))
}

func (l *recordingTracker) Flushed(author *logitem.Origin) {
	l.flushed = true
	l.note("flushed", author)
}

func (l *recordingTracker) Read(author *logitem.Origin, spec *command.Spec, args [][]byte) {
	l.note("read", author, spec.Name, string(args[1]))
}

func (l *recordingTracker) Applied() { l.note("applied", nil) }

func (l *recordingTracker) note(what string, author *logitem.Origin, words ...string) {
	line := strings.Join(append([]string{what}, words...), " ")
	if author != nil {
		line += fmt.Sprintf(" by %s/%d", author.Node, author.Session)
	}
	l.lines = append(l.lines, line)
}

// TestTrackerHearsEveryChange runs random commands and lets keys expire. The Tracker must be called for each key
// that has changed or no longer exists.
func TestTrackerHearsEveryChange(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	d := &differential{T: t, log: newLog(t), commands: rand.New(rand.NewPCG(seed, 0))}
	tracker := &recordingTracker{changed: map[string]bool{}}
	d.log.m.Track(tracker)
	specs := dataCommands(d.log.m.table)
	before := d.allKeys()
	for range 1500 {
		words := d.command(specs)
		if d.commands.IntN(5) == 0 {
			words = []string{"PEXPIRE", string(randomKeyOf(d.commands, "generic")), fmt.Sprint(d.commands.IntN(60_000))}
		}
		if d.accepted(words) == nil {
			continue
		}
		d.log.db = d.commands.IntN(differentialDatabases)
		d.log.do(reply.Discard, words...)
		d.log.stamp += d.commands.Int64N(20_000)
		now := d.allKeys()
		for _, key := range differing(before, now) {
			if _, name, _ := strings.Cut(key, " "); !tracker.flushed && !tracker.changed[name] {
				t.Fatalf("%q has changed with %.200q, and the Tracker was not called", key, words)
			}
		}
		before, tracker.flushed, tracker.lines = now, false, nil
		clear(tracker.changed)
	}
}

// AllKeys returns the type, value and deadline of each key as text. It leaves out keys that have expired.
func (d *differential) allKeys() map[string]string {
	all := map[string]string{}
	st := d.log.m.state
	for i, db := range st.Databases[:differentialDatabases] {
		db.Each(func(ref keyspace.Ref) {
			if !st.HasExpired(ref) {
				all[fmt.Sprintf("%d %s", i, db.Key(ref))] = fmt.Sprintf("%x %d", db.DigestKey(ref), ref.Deadline())
			}
		})
	}
	return all
}

// differing returns the keys that are different in a and b, or exist in only one of them.
func differing(a, b map[string]string) (keys []string) {
	for key, was := range a {
		if now, there := b[key]; !there || now != was {
			keys = append(keys, key)
		}
	}
	for key := range b {
		if _, there := a[key]; !there {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// TestTrackerAuthors checks which client the Tracker gets as the author of a change or read.
func TestTrackerAuthors(t *testing.T) {
	t.Parallel()
	l, tracker := newLog(t), &recordingTracker{changed: map[string]bool{}}
	l.m.Track(tracker)
	me, other := &logitem.Origin{Node: "me", Session: 1}, logitem.Origin{Node: "other", Session: 2, Request: 3}
	line := func(s string) [][]byte {
		var args [][]byte
		for _, w := range strings.Fields(s) {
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
		{"a transaction", [][]byte{Transaction(me, nil, [][]byte{logitem.Append(nil, 0, line("set k v")), get, logitem.Append(nil, 0, line("get j"))}),
			logitem.Append(nil, 0, line("del k"))}, "changed k by me/1, read get k by me/1, changed k, applied"},
		{"a transaction without an author", [][]byte{Transaction(nil, nil, [][]byte{get})}, "applied"},
		{"a client that is blocked", [][]byte{Blocking(other, 0, line("blmove from to left left 0"))}, "applied"},
		{"a blocked client that is served", [][]byte{logitem.Header{Author: me}.Append(nil, line("rpush from x"))},
			"changed from by me/1, changed to by other/2, changed from by other/2, applied"},
		{"a blocking command that need not wait", [][]byte{Blocking(other, 0, line("blpop to 0"))}, "changed to by other/2, applied"},
		{"a key with a deadline", [][]byte{logitem.Append(nil, 0, line("set k v px 1"))}, "changed k, applied"},
		{"that key expires", [][]byte{logitem.Header{Author: me}.Append(nil, line("incr n"))}, "changed k, changed n by me/1, applied"},
		{"all keys", [][]byte{logitem.Header{Author: me}.Append(nil, line("flushdb"))}, "flushed by me/1, applied"},
		{"two databases", [][]byte{logitem.Append(nil, 0, line("swapdb 0 1"))}, "flushed, applied"},
	} {
		tracker.lines = nil
		l.stamp += 10
		l.apply(nil, c.items...)
		got := strings.Join(slices.Compact(tracker.lines), ", ")
		if got != c.want {
			t.Errorf("%s: got %s\nwant %s", c.name, got, c.want)
		}
	}
	l.m.Track(nil)
	tracker.lines = nil
	l.apply(nil, logitem.Append(nil, 0, line("set k v")))
	if len(tracker.lines) > 0 {
		t.Errorf("got calls after Track(nil): %s", tracker.lines)
	}
}
