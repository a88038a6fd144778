package machine

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// ExpirePerEntry is the maximum number of expired keys and fields that one entry deletes. The rest are left to later entries.
const ExpirePerEntry = 1000

// Earlier returns the earlier of two times, where 0 means never.
func Earlier(a, b int64) int64 {
	if a == 0 || (b != 0 && b < a) {
		return b
	}
	return a
}

// nextDue returns the earliest time at which something expires, in ms since the epoch, or 0 if nothing does. If active expiry is off, it
// ignores keys that have already expired, because entries do not delete them. Keys that are left over from a slot move are due at once.
func (m *Machine) nextDue() (at int64) {
	st := m.state
	if st.Sweeping {
		return max(1, st.Clock)
	}
	from := int64(0)
	if !st.ExpiresActively() {
		from = st.Clock
	}
	for _, db := range st.Databases {
		at = Earlier(at, db.NextDeadline(from))
		at = Earlier(at, db.NextProducerDeadline())
	}
	for i := range m.hooks {
		if due := m.hooks[i].Due; due != nil {
			at = Earlier(at, due())
		}
	}
	return at
}

// expireIfDue removes what has expired by the time of the entry that is being applied.
//
// The members of a group may disagree on whether something is due. For example, a member that has loaded a snapshot still sees deadlines in
// paused slots that the others have already set aside. So one member may call expire when another does not, and expire must change only
// what is really due.
func (m *Machine) expireIfDue() {
	if due := m.nextDue(); due != 0 && due <= m.state.Clock {
		m.counters.expireNanos += uint64(m.timing.timeExpire(m.expire))
	}
}

// expire lets the components remove what has expired. Then it deletes records of idempotent producers, keys and fields.
func (m *Machine) expire() {
	m.callHooks(func(h *Hooks) func() { return h.Expire })
	m.expireProducers(ExpirePerEntry)
	if !m.state.ExpiresActively() {
		return
	}
	left := m.DeletionsPerEntry(ExpirePerEntry)
	for i, db := range m.state.Databases {
		left -= db.Expire(m.state.Clock, left, func(key []byte) {
			m.keyChanged(KeyChange{DB: i, Key: key, How: call.Expired})
			m.counters.keysExpiredActively++
			m.endUnit(true)
		})
	}
	if left <= 0 {
		m.counters.expireCapped++
	}
	m.expireFields(left)
}

// expireFields deletes at most limit expired hash fields. The rest are left to later entries.
func (m *Machine) expireFields(limit int) {
	for i, db := range m.state.Databases {
		limit -= db.ExpireFields(m.state.Clock, limit, func(key []byte, fields [][]byte, deleted bool) {
			m.counters.fieldsExpiredActively += uint64(len(fields))
			m.keyChanged(KeyChange{DB: i, Key: key, How: call.FieldsExpired, Expiry: &Expiry{Active: true, Fields: fields}})
			m.endUnit(true)
			m.event(call.EventHash, "hexpired", i, key)
			if deleted {
				m.event(call.EventGeneric, "del", i, key)
			}
		})
	}
}

// expireProducers removes roughly limit expired records of idempotent producers, and leaves the rest to later entries. Every Redis server,
// even a replica, expires these records by its own clock. So they expire even during a migration, and nothing is sent to replicas.
func (m *Machine) expireProducers(limit int) {
	for i, db := range m.state.Databases {
		limit -= db.ExpireProducers(m.state.Clock, limit, func(key []byte, s *stream.Stream, records int) {
			m.keyChanged(KeyChange{DB: i, Key: key, How: call.InPlace, Expiry: &Expiry{Active: true, Stream: s, Records: records}})
		})
	}
}

// DeleteExpired deletes a key that has expired. It is called between two items. ref is the result of looking up the key.
func (m *Machine) DeleteExpired(db int, key []byte, ref keyspace.Ref) {
	m.keyChanged(KeyChange{DB: db, Key: key, How: call.Expired})
	m.state.Databases[db].Delete(ref)
	m.catchUp()
	m.EndUnit()
}

// DeletionsPerEntry returns how many keys an entry may delete outside of its commands: limit, or a tenth of it if a component makes
// deleting expensive.
func (m *Machine) DeletionsPerEntry(limit int) int {
	for i := range m.hooks {
		if slows := m.hooks[i].SlowsDeletion; slows != nil && slows() {
			return limit / 10
		}
	}
	return limit
}
