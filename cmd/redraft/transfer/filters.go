package transfer

import (
	"context"
	"strings"
)

// No keyspace event is published when a Bloom filter is created or changed. So the counters in INFO commandstats are used to find out
// whether any filter was written.

// filterType is the reply to TYPE for a Bloom filter.
const filterType = "MBbloom--"

// readFilterWrites returns a string that changes with each write to a Bloom filter.
func (w *watcher) readFilterWrites(ctx context.Context) (writes string, err error) {
	stats, err := w.master.info(ctx, "commandstats")
	for _, name := range []string{"bf.reserve", "bf.add", "bf.madd", "bf.insert", "bf.loadchunk"} {
		writes += " " + stats["cmdstat_"+name] + stats["cmdstat_"+strings.ToUpper(name)] // modules choose the case of their command names
	}
	return writes, err
}

// addFilters adds all Bloom filters to w.changed, if any filter has been written since the watcher started. If the master is a redraft
// node, it always adds them.
func (w *watcher) addFilters(ctx context.Context) error {
	raft, _ := w.master.info(ctx, "raft") // non-empty for redraft, whose counters may miss writes sent to other nodes
	writes, err := w.readFilterWrites(ctx)
	if err != nil {
		return err
	}
	if writes == w.filterWrites && len(raft) == 0 {
		return nil
	}
	counts, err := w.master.keyCounts(ctx)
	if err != nil {
		return err
	}
	for db := range counts {
		add := func(keys []string) error {
			for _, key := range keys {
				w.changed.add(db, key)
			}
			return nil
		}
		if err := scan(ctx, w.master.database(db), add, "TYPE", filterType); err != nil {
			return err
		}
	}
	return nil
}
