package fsm

import (
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/watch"
)

// expirePerEntry is the maximum number of expired keys and fields that one entry deletes. The next entry continues.
const expirePerEntry = 1000

// expire drops abandoned uploads, ends blocking commands whose timeout has passed, and deletes up to expirePerEntry keys and fields that
// have expired.
func (m *Machine) expire() {
	now := m.state.clock
	m.state.uploads.Expire(now)
	for c := m.state.blocked.Expired(now); c != nil; c = m.state.blocked.Expired(now) {
		if w := m.waiters.byOrigin[c.Origin]; w != nil {
			w.TimedOut = w.timeout
		}
		m.timeOut(c)
	}
	if !m.state.expiresActively() {
		return
	}
	left := expirePerEntry
	for i, db := range m.state.databases {
		left -= db.Expire(now, left, func(key []byte) {
			m.expiring(i, key)
			m.state.replication.EndItem()
		})
	}
	if left <= 0 {
		m.capped.Add(1)
	}
	m.expireFields(left)
}

// expiring must be called before a key is deleted because it has expired. It counts the key, and informs everything that depends
// on it.
func (m *Machine) expiring(db int, key []byte) {
	m.state.expired++
	m.changedForSenders(db, key)
	m.state.replication.Command(db, "DEL", key)
	m.state.recent.KeyExpired(m.state.index, m.state.seed, db, key)
	if m.tracker != nil {
		m.tracker.Changed(nil, key)
	}
	if m.watchers.Any() {
		m.watchers.KeyExpired(watch.Key{DB: db, Name: string(key)})
	}
	if m.state.blocked.Len() > 0 {
		m.state.signal(blocked.Key{DB: db, Name: string(key)})
	}
	m.event(EventExpired, "expired", db, key)
}

// expireFields deletes fields of hashes that have expired, at most limit of them. The next entry continues.
func (m *Machine) expireFields(limit int) {
	for i, db := range m.state.databases {
		limit -= db.ExpireFields(m.state.clock, limit, func(key []byte, fields [][]byte, deleted bool) {
			m.changed(i, key)
			m.sendExpiredFields(i, key, fields)
			m.event(EventHash, "hexpired", i, key)
			if deleted {
				m.event(EventGeneric, "del", i, key)
			}
		})
	}
}
