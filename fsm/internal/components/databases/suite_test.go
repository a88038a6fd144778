package databases_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/databases"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, databases.Component(), func(l *componenttest.Log) {
		l.Do("MSET a 1 b 2")
		l.Want("DBSIZE", ":2")
		l.Do("SWAPDB 0 1")
		l.Do("SET c 3")
		l.Do("FLUSHDB")
		l.Do("SWAPDB 0 1")
		l.Want("DBSIZE", ":2")
		l.Do("FLUSHALL")
		l.Want("DBSIZE", ":0")
	})
}
