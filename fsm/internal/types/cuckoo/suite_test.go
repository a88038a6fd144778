package cuckoo_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/types/cuckoo"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, cuckoo.Component(), func(l *componenttest.Log) {
		l.Set("cf-bucket-size", "1")
		l.Set("cf-initial-size", "4")
		l.Set("cf-max-iterations", "2")
		l.Set("cf-expansion-factor", "2")
		l.Set("cf-max-expansions", "8")
		l.Do("CF.ADD f a")
		l.Do("CF.ADDNX f b")
		l.Do("CF.INSERT f ITEMS a c d e")
		l.Do("CF.INSERTNX f ITEMS e f")
		l.Do("CF.COUNT f a")
		l.Do("CF.DEL f a")
		l.Do("CF.COMPACT f")
		l.Want("CF.EXISTS f a", "#t")
		l.Do("CF.MEXISTS f a z")
		l.Do("CF.INFO f")
		l.Do("CF.DEBUG f")
		l.Do("CF.SCANDUMP f 0")
		l.Do("CF.RESERVE reserved 10")
		l.Fail("CF.LOADCHUNK loaded 1 short")
	})
}
