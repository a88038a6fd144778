package controller

import (
	"testing"
	"time"
)

// TestSuccessorWait: the home node of a group was removed. Moves wait for a node without a vote, but not forever.
func TestSuccessorWait(t *testing.T) {
	t.Parallel()
	g := groupOf("abc")
	g.Home = "c"
	m, began := spreadMap(g), time.Now()
	var w successorWait
	for i, c := range []struct {
		members string
		after   time.Duration
		want    bool
	}{
		{"a b c- d?", 0, false},
		{"a b", 0, false},
		{"a b d?", time.Minute, true},
		{"a b d", time.Minute, false},
		{"a b d?", time.Hour, true},
		{"a b d?", time.Hour + successorTimeout, false},
	} {
		if got := w.mustWait(m, nodes(m, viewOf(c.members)), began.Add(c.after)); got != c.want {
			t.Errorf("step %d, with the members %s: got %v", i, c.members, got)
		}
	}
}
