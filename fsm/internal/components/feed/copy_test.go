package feed_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestCopyKeepsRulesOfBusySeries: a target drops a compaction rule if the source is written before the destination has been copied.
func TestCopyKeepsRulesOfBusySeries(t *testing.T) {
	t.Parallel()
	const sources = 8
	l, target := newFeedLog(t), newMirror(t)
	for i := range sources {
		l.Says("+OK", fmt.Sprint("TS.CREATE source", i))
		for _, aggregator := range []string{"sum", "max"} {
			l.Says("+OK", fmt.Sprint("TS.CREATE ", aggregator, i))
			l.Says("+OK", fmt.Sprintf("TS.CREATERULE source%d %s%[1]d AGGREGATION %[2]s 10", i, aggregator))
		}
	}
	copied := map[string]bool{}
	for page, time := (changefeed.Page{}), 1; page.Next.DB == 0; time += 3 {
		for i := range sources {
			l.Says(fmt.Sprint(":", time), fmt.Sprintf("TS.ADD source%d %d 1", i, time))
		}
		target.follow(slices.DeleteFunc(l.Take(), func(r changefeed.Record) bool { return !copied[string(r.Key)] }))
		page, _ = fsm.ChangeFeedOf(l.M).Page(page.Next, 1, func([]byte) (bool, bool) { return true, true })
		records := machinetest.RecordsIn(t, page.Frames)
		target.follow(records)
		for _, r := range records {
			copied[string(r.Key)] = true
		}
	}
	compareMirror(t, l.M, target.M)
}
