package fsm

import (
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// prefetchLeast is the number of commands from which on prefetching their keys saves time (BenchmarkRead, BenchmarkApply).
const prefetchLeast = 4

// prefetchCalls loads the records of the first key of each call into the processor's cache. It looks for them in db. That is
// useless for a call on another database, but harmless.
func prefetchCalls(p *keyspace.Prefetcher, db *keyspace.Database, calls []Call) {
	for i := range calls {
		if args := calls[i].Args; len(args) > 1 {
			p.Add(db, args[1])
		}
	}
	p.Load(db)
}

// prefetchItems is prefetchCalls for items.
func prefetchItems(p *keyspace.Prefetcher, db *keyspace.Database, items [][]byte) {
	for _, item := range items {
		item, _ = unwrapGrowth(item)
		key := logitem.FirstKey(item)
		if len(key) == len(Token{}) {
			key = logitem.FirstKey(unwrapOnce(item))
		}
		if key != nil {
			p.Add(db, key)
		}
	}
	p.Load(db)
}
