package timeseries_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, timeseries.Component(), func(l *componenttest.Log) {
		l.Do("TS.CREATE source LABELS room a")
		l.Do("TS.CREATE sums LABELS room a")
		l.Do("TS.CREATE maxima")
		l.Do("TS.CREATERULE source sums AGGREGATION sum 10")
		l.Do("TS.CREATERULE source maxima AGGREGATION max 10")
		l.Do("TS.MADD source 1 1 source 5 2 source 12 4")
		l.Do("TS.INCRBY source 2 TIMESTAMP 25")
		l.Do("TS.DECRBY source 1 TIMESTAMP 26")
		l.Want("TS.DEL source 1 1", ":1")
		l.Do("TS.DELETERULE source maxima")
		l.Do("TS.ALTER source RETENTION 100 LABELS room b")

		l.Set("ts-compaction-policy", "avg:10m:1h")
		l.Set("ts-encoding", "uncompressed")
		l.Set("ts-retention-policy", "60000")
		l.Set("ts-chunk-size-bytes", "48")
		l.Set("ts-duplicate-policy", "last")
		l.Set("ts-ignore-max-time-diff", "5")
		l.Set("ts-ignore-max-val-diff", "0.5")
		l.Set("ts-num-threads", "1")
		l.Do("TS.ADD {implicit} * 1 LABELS room b")
		l.Do("TS.ADD {implicit} * 2")

		l.Do("TS.INFO {implicit}")
		l.Do("TS.GET sums LATEST")
		l.Do("TS.RANGE source - +")
		l.Do("TS.REVRANGE sums - + LATEST")
		l.Do("TS.QUERYINDEX room=b")
		l.Do("TS.MGET FILTER room=(a,b)")
		l.Do("TS.MRANGE - + FILTER room=(a,b) GROUPBY room REDUCE sum")
		l.Do("TS.MREVRANGE - + WITHLABELS FILTER room=b")
	})
}
