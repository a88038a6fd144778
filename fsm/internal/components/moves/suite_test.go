package moves_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/moves"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, moves.Component(), func(l *componenttest.Log) {
		l.Set("cluster-auto-balance", "yes")
		l.Set("cluster-move-rate", "1mb")
		target := l.DataGroup()
		attempt := func(number uint64) ownership.Attempt {
			return ownership.Attempt{From: 0, To: 1, Number: number, Slots: slots.All()}
		}
		step := func(l *componenttest.Log, item []byte, want ownership.Answer) {
			t.Helper()
			status := l.Apply(item)
			if got, _ := ownership.ParseStatus(status[1:]); got != want {
				t.Fatalf("the step answers %s, want %v", status, want)
			}
		}
		l.Do("SET string value EX 100")
		l.Do("RPUSH list " + strings.Repeat("element ", 200)) // large enough to get effects

		// The first attempt is aborted. In the second, the source takes the slots back.
		step(l, moves.Leave(attempt(1)), ownership.OK)
		step(target, moves.Arrive(attempt(1)), ownership.OK)
		step(l, moves.Abort(attempt(1)), ownership.OK)
		step(target, moves.CancelArrival(attempt(1)), ownership.Refused)

		step(l, moves.Leave(attempt(2)), ownership.OK)
		step(l, moves.Freeze(attempt(2)), ownership.OK)
		step(l, moves.Give(attempt(2), ownership.Receipt{}), ownership.OK)
		step(l, moves.Retake(attempt(2)), ownership.OK)

		// The third succeeds. Its items carry whole keys, then the effects of a command, and then a token.
		a := attempt(3)
		step(l, moves.Leave(a), ownership.OK)
		step(target, moves.Arrive(a), ownership.OK)
		sender, err := moves.Send(l.Machine(), a)
		if err != nil {
			t.Fatal(err)
		}
		defer sender.Close()
		send := func() {
			t.Helper()
			for {
				item, err := sender.Next(1 << 20)
				if err != nil {
					t.Fatal(err)
				}
				if item == nil {
					return
				}
				step(target, item, ownership.OK)
			}
		}
		send()
		l.Do("RPUSH list last")
		send()
		token := tokens.NewToken([]byte("token"), "default", 0)
		token.Add(l.Machine().Commands().Named("incr"), 0, componenttest.Words("INCR number"))
		l.Apply(token.AppendItem(nil, 0, false, componenttest.Item("INCR number")))
		step(l, moves.Freeze(a), ownership.OK)
		send()
		step(l, moves.Give(a, sender.Receipt()), ownership.OK)
		step(target, moves.Take(a, l.Machine().Ownership().Receipt), ownership.Taken)
		step(l, moves.Drop(a), ownership.OK)
		target.Want("LLEN list", ":201")

		target.Apply(moves.Fence(0, 1, a.Number))
		target.Apply(moves.Seal())
	})
}
