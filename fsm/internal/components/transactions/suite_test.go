package transactions_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/watch"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, transactions.Component(), func(l *componenttest.Log) {
		// exec watches a key, and lets another client run a command before the transaction reaches the log.
		exec := func(other, want string) {
			t.Helper()
			instance := transactions.Of(l.Machine())
			var w watch.Watcher
			instance.Watch(&w, 0, componenttest.Words("watched"))
			defer instance.Unwatch(&w)
			watched, _ := instance.Vouch(&w)
			l.Do(other)
			if got := l.Apply(transactions.Transaction(nil, watched, [][]byte{componenttest.Item("SET result 1")})); got != want {
				t.Fatalf("after %s, the transaction answers %q, want %q", other, got, want)
			}
		}
		const applied, aborted = "*1\n  +OK", "*_"
		exec("SET other 1", applied)
		exec("SET watched 1", aborted)
		exec("FLUSHDB", aborted)
	})
}
