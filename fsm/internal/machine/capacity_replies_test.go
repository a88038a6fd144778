package machine_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// newLogWithDocument returns a log whose key doc has a string of 200 kB, which is also a tag of the index i.
func newLogWithDocument(t *testing.T, level uint64) *machinetest.Log {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(level))
	l.Says("OK", "FT.CREATE i ON JSON SCHEMA $[0] AS tag TAG")
	l.Says("OK", `JSON.SET doc $ ["`+strings.Repeat("x", 200_000)+`"]`)
	return l
}

// TestRepliesOfTransactionNeedRoom: replies that fit one by one stay in memory together. A node that discards them must decide alike.
func TestRepliesOfTransactionNeedRoom(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{fsm.LevelOnce, fsm.LevelProduction} {
		l := newLogWithDocument(t, level)
		follower := l.Twin()
		for _, line := range []string{"JSON.GET doc", "JSON.MGET doc $", "JSON.RESP doc", "JSON.GET doc FORMAT EXPAND $", "FT.SEARCH i *",
			"FT.AGGREGATE i * LOAD 1 @tag", "FT.TAGVALS i tag"} {
			it := fsm.Transaction(nil, nil, slices.Repeat([][]byte{machine.Item(strings.Fields(line)...)}, 8))
			it = fsm.Limited(it, l.DataBytes()+2<<20, "")
			follower.Apply(nil, it)
			got := machinetest.Replies(l, [][]byte{it})
			if refused := strings.Contains(got, "OOM"); refused != (level == fsm.LevelProduction) || refused && len(got) > 1<<20 {
				t.Errorf("%s at level %d: refused is %t, with %d bytes of replies", line, level, refused, len(got))
			}
			if follower.Work() != l.Work() {
				t.Errorf("%s at level %d: %d units of work, but %d on a follower", line, level, l.Work(), follower.Work())
			}
		}
	}
}

// TestRepliesCountUntilTheEntryEnds: the items of an entry share the room, and the next entry has all of it again.
func TestRepliesCountUntilTheEntryEnds(t *testing.T) {
	t.Parallel()
	l := newLogWithDocument(t, fsm.LevelProduction)
	it := fsm.Limited(fsm.Transaction(nil, nil, slices.Repeat([][]byte{machine.Item("JSON.GET", "doc")}, 4)), l.DataBytes()+2<<20, "")
	for _, items := range []int{2, 1, 1} {
		got := machinetest.Replies(l, slices.Repeat([][]byte{it}, items))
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
		{[]string{"EVAL", keeps, "0"}, fsm.LevelProduction, 1 << 20, "-OOM"},
		{[]string{"FCALL", "f", "0"}, fsm.LevelProduction, 1 << 20, "-OOM"},
		{[]string{"EVAL", "local s, t = redis.call('json.get', 'doc'), {} for i = 1, 50 do t[i] = s end return t", "0"},
			fsm.LevelProduction, 0, "-OOM"},
		{[]string{"EVAL", strings.Replace(keeps, "t[i]", "t[1]", 1), "0"}, fsm.LevelProduction, 0, ":1"},
		{[]string{"EVAL", keeps, "0"}, fsm.LevelProduction, 32 << 20, ":50"},
		{[]string{"EVAL", keeps, "0"}, fsm.LevelOnce, 1 << 20, ":50"},
	} {
		l := newLogWithDocument(t, c.level)
		l.Ask("FUNCTION", "LOAD", function)
		if got := l.Admit(fsm.ForScript("default", machine.Item(c.command...)), l.DataBytes()+c.room); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %.100s", c, got)
		}
	}
}

// TestReadsReserveMemory: a read cannot use the memory that another one has been granted, until that one has ended.
func TestReadsReserveMemory(t *testing.T) {
	t.Parallel()
	const path = "$[0,0,0,0,0,0]"
	l := newLogWithDocument(t, fsm.NewestLevel)
	memory := &machinetest.FreeBytes{Free: 4 << 20}
	l.M.LimitReadMemory(memory)
	second := func() string {
		var out reply.Recorder
		l.M.Read(0, 1, []fsm.Call{callWithoutUser(l, &out, "JSON.GET", "doc", path)})
		return out.String()
	}
	for _, first := range [][]string{{"JSON.GET", "doc", path}, {"EVAL_RO", "return redis.call('json.get', 'doc', ARGV[1])", "0", path}} {
		var during string
		c := callWithoutUser(l, reply.Discard, first...)
		c.User = "default"
		c.Enough = func() bool {
			during = cmp.Or(during, second())
			return false
		}
		l.M.Read(0, 1, []fsm.Call{c})
		if !strings.Contains(during, machinetest.ErrReadMemory) {
			t.Errorf("during %s: got %.50s", first[0], during)
		}
		if got := second(); !strings.Contains(got, "xxx") || memory.Reserved != 0 {
			t.Errorf("after %s: got %.50s, and %d bytes are still reserved", first[0], got, memory.Reserved)
		}
	}
}

// TestRepliesOfReadOnlyTransactionNeedRoom: such a transaction runs on one node, whose free memory limits the sum of its replies.
func TestRepliesOfReadOnlyTransactionNeedRoom(t *testing.T) {
	t.Parallel()
	l := newLogWithDocument(t, fsm.NewestLevel)
	memory := &machinetest.FreeBytes{Free: 2 << 20}
	l.M.LimitReadMemory(memory)
	var out reply.Recorder
	l.M.Consistent(new(watch.Watcher), 0, 1, slices.Repeat([]fsm.Call{callWithoutUser(l, &out, "JSON.GET", "doc")}, 12))
	if got := out.String(); !strings.Contains(got, "xxx") || !strings.Contains(got, machinetest.ErrReadMemory) || memory.Reserved != 0 {
		t.Errorf("got %d bytes of replies, and %d bytes are still reserved", len(got), memory.Reserved)
	}
}
