package fsm

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/watch"
)

func TestFlushOfSomeSlots(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	first, second := slotsOf("b"), slotsOf("c") // in ascending order
	both := first.Union(second)
	words := []string{"MSET", "c", "1", "x", "1"}
	for i := range flushSlotsKeys {
		words = append(words, fmt.Sprint("{b}", i), "v")
	}
	a.expect("OK", item(words...))
	var deleted, kept watch.Watcher
	a.m.Watch(&deleted, 0, bytesOf([]string{"{b}7"}))
	a.m.Watch(&kept, 0, bytesOf([]string{"x"}))
	flush := func(l partsLog, want string, words ...string) {
		t.Helper()
		if got, text := replies(l.testLog, [][]byte{partialItem(words...)}), replies(l.testLog, [][]byte{echoItem(want)}); got != text {
			t.Errorf("%q: got %q, want %q", words, got, text)
		}
		l.check()
	}
	flush(b, "", "FLUSHALL", both.String())
	flush(a, first.String(), "FLUSHALL", "ASYNC", both.String())
	a.says(":2", "DBSIZE")
	if !a.m.Marked(&deleted) || a.m.Marked(&kept) {
		t.Errorf("marked: %v, %v", a.m.Marked(&deleted), a.m.Marked(&kept))
	}
	v := beginMove(a, b, second).freeze()
	flush(a, "", "FLUSHDB", second.String())
	v.give().finish()
	flush(b, second.String(), "FLUSHDB", both.String())
	b.says(":0", "DBSIZE")
	b.expect(call.ErrSyntax, item("FLUSHALL", "ASYNC", "0"), partialItem("FLUSHALL", "ASYNC"))
	a.expect(call.ErrSyntax, ForScript("default", partialItem("EVAL", "return redis.call('FLUSHALL', '0')", "0")))
	a.says(":1", "DBSIZE")
}

func echoItem(text string) []byte { return scriptItem(fmt.Sprintf("return %q", text)) }
