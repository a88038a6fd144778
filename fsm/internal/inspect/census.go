package inspect

import (
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// The functions in this file compute figures for INFO on demand, so that writes need not maintain counters for them.

// ScanLengths visits about a thousand keys of a database, starting at a SCAN cursor, and returns the next cursor. For each key, visit gets
// the type's name and the value's length: in bytes for a string, and otherwise in elements. visit runs under the machine's lock. Streams
// and module types, such as JSON, are left out.
func ScanLengths(m *machine.Machine, dbNumber int, cursor uint64, visit func(typ string, length int)) uint64 {
	m.RLock()
	defer m.RUnlock()
	if dbNumber >= len(m.State().Databases) {
		return 0
	}
	db := m.State().Databases[dbNumber]
	digits := make([]byte, 0, len("-9223372036854775808"))
	return db.Scan(cursor, slotPage, func(ref keyspace.Ref) {
		switch typ := ref.Type(); typ {
		case keyspace.TypeString:
			visit(typ.String(), db.TextAt(ref, digits).Len())
		case keyspace.TypeList:
			visit(typ.String(), new(db.ListAt(ref, value.ListLimits{})).Len())
		case keyspace.TypeSet:
			visit(typ.String(), new(db.SetAt(ref, 0)).Len())
		case keyspace.TypeZSet:
			visit(typ.String(), new(db.ZSetAt(ref)).Len())
		case keyspace.TypeHash:
			visit(typ.String(), new(db.HashAt(ref)).Len())
		}
	})
}

// AwaitedKeys returns three counts of distinct keys: keys that are watched in this machine, keys that blocking writes from a node's
// clients are waiting for, and awaited keys whose deletion would end a wait.
func AwaitedKeys(m *machine.Machine, node string) (watched, awaited, needed int) {
	m.RLock()
	defer m.RUnlock()
	awaited, needed = waiting.AwaitedKeys(m.State(), node)
	return transactions.Of(m).CountAllWatched(), awaited, needed
}
