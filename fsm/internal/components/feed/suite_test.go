package feed_test

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components/feed"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, feed.Component(), func(l *componenttest.Log) {
		l.Do("SET unrecorded 1")
		l.Set("changes-keep-bytes", "1mb")
		l.Set("changes-keep-seconds", "10")
		l.Do("SET expiring 1 EX 1")
		l.Do("HSET hash a 1 b 2")
		l.Do("HEXPIRE hash 2 FIELDS 1 a")
		l.Do("SADD set a b c")
		l.Do("SPOP set")
		l.Wait(time.Minute)

		l.Set("changes-keep-bytes", "0")
		l.Do("SET unrecorded 2")
		l.Set("changes-keep-bytes", "1mb")
	})
}
