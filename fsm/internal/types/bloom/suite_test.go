package bloom_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/types/bloom"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, bloom.Component(), func(l *componenttest.Log) {
		l.Set("bf-error-rate", "0.001")
		l.Set("bf-initial-size", "2")
		l.Set("bf-expansion-factor", "4")
		l.Do("BF.ADD f a")
		l.Do("BF.MADD f b c")
		l.Want("BF.CARD f", ":3")
		l.Want("BF.EXISTS f c", "#t")
		l.Do("BF.MEXISTS f a z")
		l.Do("BF.INFO f")
		l.Do("BF.DEBUG f")
		l.Do("BF.SCANDUMP f 0")
		l.Do("BF.RESERVE reserved 0.01 10")
		l.Do("BF.INSERT inserted ITEMS a b c")
		l.Fail("BF.LOADCHUNK loaded 1 short")
	})
}
