package session

import (
	"strings"
	"testing"
)

func TestReplyMode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		modes   string // the arguments of CLIENT REPLY, one command each
		answers []bool // whether the following commands get a reply
	}{
		{"", []bool{true, true}},
		{"skip", []bool{false, true}},
		{"SKIP", []bool{false, true}},
		{"off", []bool{false, false}},
		{"off skip", []bool{false, false}},
		{"off on", []bool{true, true}},
	} {
		var m replyMode
		for mode := range strings.FieldsSeq(c.modes) {
			if replies, ok := m.set(mode); !ok || replies != (mode == "on") {
				t.Errorf("set(%s) returned %v, %v", mode, replies, ok)
			}
		}
		for i, want := range c.answers {
			if got := m.answers(); got != want {
				t.Errorf("after %q, command %d gets a reply: %v, want %v", c.modes, i, got, want)
			}
		}
	}
	if _, ok := new(replyMode).set("maybe"); ok {
		t.Error("an unknown mode is accepted")
	}
}
