package fsm_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func TestDebugObject(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.DB = 2
	l.Ask("SET", "k", "value")
	text, found := l.M.DebugObject(2, []byte("k"), 3500)
	if !found || !strings.Contains(text, " encoding:embstr serializedlength:6 ") || !strings.HasSuffix(text, " lru_seconds_idle:3") {
		t.Errorf("got %q, %v", text, found)
	}
	if text, found := l.M.DebugObject(0, []byte("k"), 0); found {
		t.Errorf("got %q for a key of another database", text)
	}
}
