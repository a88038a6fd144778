package fsm

import (
	"strings"
	"testing"
)

func TestDebugObject(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.db = 2
	l.ask("SET", "k", "value")
	text, found := l.m.DebugObject(2, []byte("k"), 3500)
	if !found || !strings.Contains(text, " encoding:embstr serializedlength:6 ") || !strings.HasSuffix(text, " lru_seconds_idle:3") {
		t.Errorf("got %q, %v", text, found)
	}
	if text, found := l.m.DebugObject(0, []byte("k"), 0); found {
		t.Errorf("got %q for a key of another database", text)
	}
}
