package retry

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

func TestCheckKey(t *testing.T) {
	for _, c := range []struct {
		value   any
		a, b    int64 // the replies
		tokens  bool
		doubled int
		want    string
	}{
		{"2", 2, 1, true, 0, "<nil>"},
		{"3", 1, 3, false, 1, "<nil>"},
		{"3", 1, 2, true, 1, "2 writes were applied 3 times"},
		{"1", 1, 2, false, 0, "2 writes were applied 1 times"},
		{nil, 1, 2, true, 0, "2 writes were applied 0 times"},
		{"2", 2, 2, true, 0, "both got the reply 2"},
		{"2", 1, 3, true, 0, "ends at 2"},
		{[]any{"b", "a"}, 1, 2, true, 0, "<nil>"},
		{[]any{"b", "a", "a"}, 2, 3, false, 1, "<nil>"},
		{[]any{"b", "a", "a"}, 2, 3, true, 1, "applied 3 times"},
		{[]any{"a", "a"}, 1, 2, true, 0, "that element is a"},
	} {
		_, push := c.value.([]any)
		doubled, err := checkKey([]write{{id: "a", push: push, reply: c.a}, {id: "b", push: push, reply: c.b}}, c.value, c.tokens)
		if doubled != c.doubled || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v: got %d doubled writes and the error %v", c, doubled, err)
		}
	}
}

func TestRepetitionNeedsFirstReply(t *testing.T) {
	var w write
	for range 2 {
		if err := w.recordReply(int64(7), nil); err != nil {
			t.Error(err)
		}
	}
	if w.recordReply(int64(8), nil) == nil || w.recordReply(nil, node.ErrorReply("ERR no")) == nil {
		t.Error("another reply was accepted")
	}
}
