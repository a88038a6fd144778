package groups

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// leftOutPause is the minimum interval between warnings about rdb-version. A tool may call DUMP for millions of keys.
const leftOutPause = time.Minute

// warnLeftOut returns the callback for fsm.Machine.OnLeftOut, which warns that data was omitted because rdb-version cannot represent it.
// The callback may be called from several goroutines.
func warnLeftOut(log *slog.Logger) func(version int, what fsm.LeftOut) {
	var deadlines, producers, functions atomic.Pointer[time.Time] // time of the last warning
	due := func(last *atomic.Pointer[time.Time]) bool {
		before, now := last.Load(), time.Now()
		return (before == nil || now.Sub(*before) >= leftOutPause) && last.CompareAndSwap(before, &now)
	}
	return func(version int, what fsm.LeftOut) {
		if what.FieldDeadlines > 0 && due(&deadlines) {
			log.Warn("deadlines of hash fields were left out of data for another server, which cannot expire them by itself; "+
				"to keep them, set rdb-version to 12 for Redis 7.4 or to 80 for Valkey 9, and for replicas also repl-redis-version to 7.4",
				"rdb-version", version, "deadlines", what.FieldDeadlines)
		}
		if what.Producers > 0 && due(&producers) {
			log.Warn("idempotent producers of streams were left out of data for another server, which will not recognise their messages; "+
				"to keep them, set rdb-version to 13 for Redis 8.6, and for replicas also repl-redis-version to 8.6",
				"rdb-version", version, "producers", what.Producers)
		}
		if what.Functions > 0 && due(&functions) {
			log.Warn("functions were left out of data for another server; to keep them, set rdb-version to 10 or higher",
				"rdb-version", version, "libraries", what.Functions)
		}
	}
}
