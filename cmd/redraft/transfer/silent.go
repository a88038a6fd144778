package transfer

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	redisspec "github.com/redraftdb/redraft/fsm/command"
)

// Most module types, such as Bloom filters, publish no keyspace event when a value is created or changed. So the counters in INFO
// commandstats are used to find out which of these types were written.

// silentWrites returns the names of the write commands of each module type that is not known to publish events.
func silentWrites() map[string][]string {
	writes := map[string][]string{}
	for typ, specs := range fsm.ModuleTypeCommands() {
		for _, spec := range specs {
			if spec.Is(redisspec.Write) {
				writes[typ] = append(writes[typ], spec.Name)
			}
		}
	}
	delete(writes, "ReJSON-RL")
	delete(writes, seriesType)
	return writes
}

// readWriteCounters returns a string for each silent type, which changes with each write to a key of that type.
func (w *watcher) readWriteCounters(ctx context.Context) (map[string]string, error) {
	info, err := w.master.info(ctx, "commandstats")
	stats := map[string]string{}
	for field, value := range info {
		stats[strings.ToLower(field)] = value // modules choose the case of their command names
	}
	counters := map[string]string{}
	for typ, names := range silentWrites() {
		for _, name := range names {
			counters[typ] += " " + stats["cmdstat_"+name]
		}
	}
	return counters, err
}

// addSilentKeys adds to w.changed all keys of the silent types that have been written since the watcher started. If the master is a
// redraft node, it adds the keys of all silent types, because its counters miss the writes that were sent to other nodes.
func (w *watcher) addSilentKeys(ctx context.Context) error {
	counters, err := w.readWriteCounters(ctx)
	if err != nil {
		return err
	}
	if w.master.clusterID == "" {
		maps.DeleteFunc(counters, func(typ, counter string) bool { return counter == w.writeCounters[typ] })
	}
	return inParallel(ctx, slices.Sorted(maps.Keys(counters)), parallelChunks, func(ctx context.Context, typ string) error {
		return scanType(ctx, w.master, typ, func(db int, keys []string) error {
			for _, key := range keys {
				w.changed.add(db, key)
			}
			return nil
		})
	})
}

// scanType calls visitPage with the keys of one type, in all databases of a server.
func scanType(ctx context.Context, s *server, typ string, visitPage func(db int, keys []string) error) error {
	counts, err := s.keyCounts(ctx)
	if err != nil {
		return err
	}
	for db := range counts {
		visit := func(keys []string) error { return visitPage(db, keys) }
		if err := scan(ctx, s.database(db), visit, "TYPE", typ); err != nil {
			return err
		}
	}
	return nil
}
