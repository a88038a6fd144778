package tokens_test

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components/moves"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, tokens.Component(), func(l *componenttest.Log) {
		increment := func(name, want string) {
			t.Helper()
			token := tokens.NewToken([]byte(name), "default", 0)
			token.Add(l.Machine().Commands().Named("incr"), 0, componenttest.Words("INCR key"))
			if got := l.Apply(token.AppendItem(nil, 0, false, componenttest.Item("INCR key"))); got != want {
				t.Fatalf("INCR with the token %s answers %s, want %s", name, got, want)
			}
		}
		l.Set("once-keep-seconds", "10")
		increment("first", ":1")
		l.Wait(5 * time.Second)
		increment("second", ":2")
		increment("first", ":1")
		l.Wait(7 * time.Second)
		increment("first", ":3")
		increment("second", ":2")

		// The tokens are swept when their slot has left.
		a := ownership.Attempt{From: 0, To: 1, Number: 1, Slots: slots.All()}
		l.Apply(moves.Leave(a), moves.Freeze(a), moves.Give(a, ownership.Receipt{}))
		l.Apply(moves.Drop(a))
	})
}
