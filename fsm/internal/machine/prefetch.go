package machine

import (
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// minPrefetchItems is the smallest number of commands for which prefetching their keys saves time (BenchmarkRead, BenchmarkApply).
const minPrefetchItems = 4

// prefetchCalls loads the records of the first key of each call into the CPU cache. It looks for them in db. That is
// useless for a call on another database, but harmless.
func prefetchCalls(p *keyspace.Prefetcher, db *keyspace.Database, calls []Call) {
	for i := range calls {
		if args := calls[i].Args; len(args) > 1 {
			p.Add(db, args[1])
		}
	}
	p.Load(db)
}

// Prefetch may be called before each of several items runs. next is the index of that item. Now and then it loads the keys of the following
// items into the CPU cache.
func (m *Machine) Prefetch(items [][]byte, next int) {
	if next%keyspace.PrefetchBatch == 0 && len(items)-next >= minPrefetchItems {
		m.prefetchItems(items[next:min(len(items), next+keyspace.PrefetchBatch)])
	}
}

// prefetchItems is like prefetchCalls, but for items.
func (m *Machine) prefetchItems(items [][]byte) {
	p := &m.entry.writer.prefetcher
	db := m.state.Databases[0]
	for _, item := range items {
		item, _ = headroom.UnwrapGrowth(item)
		key := logitem.FirstKey(item)
		for _, find := range m.prefetchKeys {
			key = find(item, key)
		}
		if key != nil {
			p.Add(db, key)
		}
	}
	p.Load(db)
}
