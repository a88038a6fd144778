package server

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/forward"
)

// Followers repeat their writes until a leader that has just started takes them. A warning for each attempt would flood its log.
func TestForwardToLoadingNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		var log strings.Builder
		warnings := slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})
		n := startWith(t, Options{Config: configWith(t), SharedProcess: true, Log: slog.New(warnings)}, fsm.NewestLevel)
		item := logitem.Append(nil, 0, [][]byte{[]byte("del"), []byte("a")})
		f := forward.Frame{Node: "n2", User: "default", Protocol: 2, Items: [][]byte{item}}
		for _, c := range []struct {
			sender string
			warns  bool
		}{{"n2", false}, {"n3", true}} {
			var a forward.Answer
			if err := a.Decode(n.srv.HandleForward(t.Context(), 0, c.sender, f.Append(nil))); err != nil || a.Outcome != forward.NotApplied {
				t.Errorf("from %s: the answer is %+v, error %v", c.sender, a, err)
			}
			if warned := strings.Contains(log.String(), "frame was refused"); warned != c.warns {
				t.Errorf("from %s: warned is %t; the log:\n%s", c.sender, warned, &log)
			}
		}
	})
}
