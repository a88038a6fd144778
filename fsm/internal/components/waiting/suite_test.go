package waiting_test

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, waiting.Component(), func(l *componenttest.Log) {
		origin := func(node string, session uint64) logitem.Origin {
			return logitem.Origin{Node: node, Incarnation: 1, Session: session, Request: 1}
		}
		block := func(o logitem.Origin, line string) {
			t.Helper()
			l.Apply(waiting.Blocking(o, 0, componenttest.Words(line)))
		}

		// Only one node has the client.
		waiting.Of(l.Machine()).Await(&waiting.Waiter{Origin: origin("a", 1), Out: new(reply.Recorder), Wake: func() {}})
		block(origin("a", 1), "BLMOVE first second LEFT LEFT 0")
		block(origin("b", 1), "BLPOP second 0")
		l.Do("RPUSH first element")
		l.Want("EXISTS first second", ":0")

		block(origin("a", 2), "BLPOP list 1")
		l.Wait(time.Second)
		block(origin("a", 3), "BLPOP list 0")
		l.Apply(waiting.Unblock(origin("a", 3), waiting.UnblockError))
		block(origin("a", 4), "BLPOP list 0")
		l.Apply(waiting.DropWaiting("a", 0))

		block(origin("b", 2), "BLPOP list 0")
		l.Apply(waiting.NodeAway("b"))
		l.Do("RPUSH list element")
		l.Want("LLEN list", ":1")
		l.Apply(waiting.NodeReturned("b", 1))
		l.Want("LLEN list", ":0")

		block(origin("b", 3), "BLPOP key 0")
	})
}
