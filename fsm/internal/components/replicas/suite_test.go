package replicas_test

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components/replicas"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, replicas.Component(), func(l *componenttest.Log) {
		l.Set("repl-ping-replica-period", "2")
		l.Set("repl-backlog-ttl", "10")
		l.Do("SET unsent 1")
		l.Apply(replicas.StartReplication())
		l.Do("SET expiring 1 EX 1")
		l.Apply(transactions.Transaction(nil, nil, [][]byte{componenttest.Item("SADD set a b c"), componenttest.Item("SPOP set")}))
		l.Wait(2 * time.Second)
		l.Apply(replicas.PingReplicas())

		l.Wait(time.Minute) // the stream is turned off
		l.Do("SET unsent 2")
		l.Apply(replicas.StartReplication(), componenttest.Item("SET sent 1"))
	})
}
