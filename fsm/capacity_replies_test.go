package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// newLogWithDocument returns a log whose key doc has a string of 200 kB, which is also a tag of the index i.
func newLogWithDocument(t *testing.T, level uint64) partsLog {
	l := partsLog{newLog(t)}
	l.apply(nil, SetLevel(level))
	l.says("OK", "FT.CREATE i ON JSON SCHEMA $[0] AS tag TAG")
	l.says("OK", `JSON.SET doc $ ["`+strings.Repeat("x", 200_000)+`"]`)
	return l
}

// TestRepliesOfTransactionNeedRoom: replies that fit one by one stay in memory together. A node that discards them must decide alike.
func TestRepliesOfTransactionNeedRoom(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{LevelOnce, LevelProduction} {
		l := newLogWithDocument(t, level)
		follower := l.twin()
		for _, line := range []string{"JSON.GET doc", "JSON.MGET doc $", "JSON.RESP doc", "JSON.GET doc FORMAT EXPAND $", "FT.SEARCH i *",
			"FT.AGGREGATE i * LOAD 1 @tag", "FT.TAGVALS i tag"} {
			it := Transaction(nil, nil, slices.Repeat([][]byte{item(strings.Fields(line)...)}, 8))
			it = Limited(it, l.dataBytes()+2<<20, "")
			follower.apply(nil, it)
			got := replies(l.testLog, [][]byte{it})
			if refused := strings.Contains(got, "OOM"); refused != (level == LevelProduction) || refused && len(got) > 1<<20 {
				t.Errorf("%s at level %d: refused is %t, with %d bytes of replies", line, level, refused, len(got))
			}
			if follower.m.worked != l.m.worked {
				t.Errorf("%s at level %d: %d units of work, but %d on a follower", line, level, l.m.worked, follower.m.worked)
			}
		}
	}
}

// TestRepliesCountUntilTheEntryEnds: the items of an entry share the room, and the next entry has all of it again.
func TestRepliesCountUntilTheEntryEnds(t *testing.T) {
	t.Parallel()
	l := newLogWithDocument(t, LevelProduction)
	it := Limited(Transaction(nil, nil, slices.Repeat([][]byte{item("JSON.GET", "doc")}, 4)), l.dataBytes()+2<<20, "")
	for _, items := range []int{2, 1, 1} {
		got := replies(l.testLog, slices.Repeat([][]byte{it}, items))
		if refused := strings.Contains(got, "OOM"); refused != (items > 1) {
			t.Errorf("with %d transactions in the entry, refused is %t", items, refused)
		}
	}
}

// TestScriptNeedsRoomForWhatItKeeps: every node builds the replies to a script's commands. Those that the script drops don't count.
func TestScriptNeedsRoomForWhatItKeeps(t *testing.T) {
	t.Parallel()
	const keeps = "local t = {} for i = 1, 50 do t[i] = redis.call('json.get', 'doc') end return #t"
	function := fmt.Sprintf("#!lua name=lib\nredis.register_function('f', function() %s end)", keeps)
	for _, c := range []struct {
		command []string
		level   uint64
		room    int64
		want    string
	}{
		{[]string{"EVAL", keeps, "0"}, LevelProduction, 1 << 20, "-OOM"},
		{[]string{"FCALL", "f", "0"}, LevelProduction, 1 << 20, "-OOM"},
		{[]string{"EVAL", "local s, t = redis.call('json.get', 'doc'), {} for i = 1, 50 do t[i] = s end return t", "0"}, LevelProduction, 0, "-OOM"},
		{[]string{"EVAL", strings.Replace(keeps, "t[i]", "t[1]", 1), "0"}, LevelProduction, 0, ":1"},
		{[]string{"EVAL", keeps, "0"}, LevelProduction, 32 << 20, ":50"},
		{[]string{"EVAL", keeps, "0"}, LevelOnce, 1 << 20, ":50"},
	} {
		l := newLogWithDocument(t, c.level)
		l.ask("FUNCTION", "LOAD", function)
		if got := l.admit(ForScript("default", item(c.command...)), l.dataBytes()+c.room); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %.100s", c, got)
		}
	}
}

// freeBytes is a ReadMemory for one goroutine.
type freeBytes struct{ free, reserved int64 }

func (f *freeBytes) Reserve(bytes, allocated int64) bool {
	if f.reserved+bytes-allocated > f.free {
		return false
	}
	f.reserved += bytes
	return true
}

func (f *freeBytes) Unreserve(bytes int64) { f.reserved -= bytes }

// TestReadsReserveMemory: a read cannot use the memory that another one has been granted, until that one has ended.
func TestReadsReserveMemory(t *testing.T) {
	t.Parallel()
	const path = "$[0,0,0,0,0,0]"
	l := newLogWithDocument(t, NewestLevel)
	memory := &freeBytes{free: 4 << 20}
	l.m.LimitReadMemory(memory)
	second := func() string {
		var out reply.Recorder
		l.m.Read(0, 1, []Call{l.callOf(&out, "JSON.GET", "doc", path)})
		return out.String()
	}
	for _, first := range [][]string{{"JSON.GET", "doc", path}, {"EVAL_RO", "return redis.call('json.get', 'doc', ARGV[1])", "0", path}} {
		var during string
		c := l.callOf(reply.Discard, first...)
		c.User = "default"
		c.Enough = func() bool {
			during = cmp.Or(during, second())
			return false
		}
		l.m.Read(0, 1, []Call{c})
		if !strings.Contains(during, errReadMemory) {
			t.Errorf("during %s: got %.50s", first[0], during)
		}
		if got := second(); !strings.Contains(got, "xxx") || memory.reserved != 0 {
			t.Errorf("after %s: got %.50s, and %d bytes are still reserved", first[0], got, memory.reserved)
		}
	}
}

// TestRepliesOfReadOnlyTransactionNeedRoom: such a transaction runs on one node, whose free memory limits the sum of its replies.
func TestRepliesOfReadOnlyTransactionNeedRoom(t *testing.T) {
	t.Parallel()
	l := newLogWithDocument(t, NewestLevel)
	memory := &freeBytes{free: 2 << 20}
	l.m.LimitReadMemory(memory)
	var out reply.Recorder
	l.m.Consistent(new(watch.Watcher), 0, 1, slices.Repeat([]Call{l.callOf(&out, "JSON.GET", "doc")}, 12))
	if got := out.String(); !strings.Contains(got, "xxx") || !strings.Contains(got, errReadMemory) || memory.reserved != 0 {
		t.Errorf("got %d bytes of replies, and %d bytes are still reserved", len(got), memory.reserved)
	}
}
