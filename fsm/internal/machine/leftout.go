package machine

import (
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// AppendPayload appends the DUMP payload of the value at ref. It calls ReportLeftOut with whatever the RDB version cannot represent.
func (m *Machine) AppendPayload(dst []byte, db *keyspace.Database, ref keyspace.Ref, version int) []byte {
	if version < snapshot.VersionFieldDeadlines {
		m.ReportLeftOut(version, snapshot.LeftOut{FieldDeadlines: int64(db.FieldDeadlines(ref))})
	}
	if ref.Type() == keyspace.TypeStream && !snapshot.HasProducers(version) {
		producers, _ := db.StreamAt(ref).Producers.Len()
		m.ReportLeftOut(version, snapshot.LeftOut{Producers: int64(producers)})
	}
	return db.AppendPayload(dst, ref, version)
}

// OnLeftOut sets a function that is called when an export, a DUMP payload or the replication stream omits data that its RDB version cannot
// represent. The function is called from any goroutine, perhaps under the machine's lock. It must not call the machine.
func (m *Machine) OnLeftOut(warn func(version int, what snapshot.LeftOut)) {
	m.listeners.leftOut.Store(&warn)
}

// ReportLeftOut calls the function that was passed to OnLeftOut, unless nothing was left out.
func (m *Machine) ReportLeftOut(version int, what snapshot.LeftOut) {
	if warn := m.listeners.leftOut.Load(); warn != nil && what != (snapshot.LeftOut{}) {
		(*warn)(version, what)
	}
}
