package databases_test

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/watch"
)

// flushSlotsKeys is the number of deleted keys after which a flush begins no other slot.
const flushSlotsKeys = 20_000

func TestFlushOfSomeSlots(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	first, second := machinetest.SlotsOf("b"), machinetest.SlotsOf("c") // in ascending order
	both := first.Union(second)
	words := []string{"MSET", "c", "1", "x", "1"}
	for i := range flushSlotsKeys {
		words = append(words, fmt.Sprint("{b}", i), "v")
	}
	a.Expect("OK", machine.Item(words...))
	var deleted, kept watch.Watcher
	a.M.Watch(&deleted, 0, machinetest.Args([]string{"{b}7"}))
	a.M.Watch(&kept, 0, machinetest.Args([]string{"x"}))
	flush := func(l *machinetest.Log, want string, words ...string) {
		t.Helper()
		if got, text := machinetest.Replies(l, [][]byte{machinetest.PartialItem(words...)}),
			machinetest.Replies(l, [][]byte{echoItem(want)}); got != text {
			t.Errorf("%q: got %q, want %q", words, got, text)
		}
		l.Check()
	}
	flush(b, "", "FLUSHALL", both.String())
	flush(a, first.String(), "FLUSHALL", "ASYNC", both.String())
	a.Says(":2", "DBSIZE")
	if !a.M.Marked(&deleted) || a.M.Marked(&kept) {
		t.Errorf("marked: %v, %v", a.M.Marked(&deleted), a.M.Marked(&kept))
	}
	v := machinetest.BeginMove(a, b, second).Freeze()
	flush(a, "", "FLUSHDB", second.String())
	v.Give().Finish()
	flush(b, second.String(), "FLUSHDB", both.String())
	b.Says(":0", "DBSIZE")
	b.Expect(call.ErrSyntax, machine.Item("FLUSHALL", "ASYNC", "0"), machinetest.PartialItem("FLUSHALL", "ASYNC"))
	a.Expect(call.ErrSyntax, fsm.ForScript("default", machinetest.PartialItem("EVAL", "return redis.call('FLUSHALL', '0')", "0")))
	a.Says(":1", "DBSIZE")
}

func echoItem(text string) []byte { return machinetest.ScriptItem(fmt.Sprintf("return %q", text)) }
