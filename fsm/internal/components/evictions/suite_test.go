package evictions_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components/evictions"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, evictions.Component(), func(l *componenttest.Log) {
		l.Set("maxmemory", "1mb")
		l.Set("maxmemory-eviction-tenacity", "20")
		l.Set("maxmemory-policy", "volatile-lru")
		l.Do("SET protected 1")
		l.Do("SET volatile 2 EX 100")
		l.Apply(evictions.Evict(0, componenttest.Words("protected volatile missing")))
		l.Want("EXISTS protected", ":1")
		l.Want("EXISTS volatile", ":0")
	})
}
