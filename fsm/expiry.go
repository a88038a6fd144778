package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/internal/seeded"
	"github.com/redraftdb/redraft/fsm/internal/types/streams"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// expirePerEntry is the maximum number of expired keys and fields that one entry deletes. The next entry continues.
const expirePerEntry = 1000

// expireBeforeItems removes what has expired by the time of the entry that is being applied.
func expireBeforeItems(m *Machine) {
	for _, c := range m.state.Blocked.Gone(m.state.Clock) {
		m.drop(c)
	}
	if expiresTokensAtEveryEntry(m.state.Level) {
		m.state.tokens.Expire(tokensExpired(m.state), expirePerEntry)
	}
	if due := m.state.nextDue(); due != 0 && due <= m.state.Clock {
		m.expireNanos.Add(uint64(m.timing.timeExpire(m.expire)))
	}
}

// expiresTokensAtEveryEntry reports whether a feature level removes tokens at every entry, instead of in Machine.expire.
func expiresTokensAtEveryEntry(level uint64) bool {
	return level >= call.LevelProduction && seeded.Bug != seeded.EarlyTokenExpiry
}

// expire drops old uploads, ends blocking commands whose timeout has passed, and deletes up to expirePerEntry keys and fields that
// have expired. It also lets blocking commands try again whose time has come, and expires the records of idempotent producers.
//
// The copies of a group do not call it at the same entries: a copy that has loaded a snapshot finds deadlines of paused slots due that the
// others have parked already. So expire must change nothing before the time that nextDue reports for it. Tokens break this rule because of
// tokenSlack, so from call.LevelProduction on, every entry removes them instead.
func (m *Machine) expire() {
	now := m.state.Clock
	m.state.uploads.Expire(now)
	if !expiresTokensAtEveryEntry(m.state.Level) {
		m.state.tokens.Expire(tokensExpired(m.state), expirePerEntry)
	}
	for c := m.state.Blocked.Expired(now); c != nil; c = m.state.Blocked.Expired(now) {
		if w := m.waiters.byOrigin[c.Origin]; w != nil {
			w.TimedOut = w.timeout
		}
		m.timeOut(c)
	}
	m.state.Blocked.RetryDue(now)
	m.expireProducers(expirePerEntry)
	if !m.state.expiresActively() {
		return
	}
	left := m.state.deletionsPerEntry(expirePerEntry)
	for i, db := range m.state.Databases {
		left -= db.Expire(now, left, func(key []byte) {
			m.keyChanged(i, key, call.Expired)
			m.activeExpired.Add(1)
			m.state.Replication.EndItem()
			m.feed.EndUnit()
		})
	}
	if left <= 0 {
		m.capped.Add(1)
	}
	m.expireFields(left)
}

// fieldCounts counts the expired fields of hashes by what has deleted them.
type fieldCounts struct{ active, byCommands uint64 }

// expireFields deletes fields of hashes that have expired, at most limit of them. The next entry continues.
func (m *Machine) expireFields(limit int) {
	for i, db := range m.state.Databases {
		limit -= db.ExpireFields(m.state.Clock, limit, func(key []byte, fields [][]byte, deleted bool) {
			m.expiredFields.active += uint64(len(fields))
			m.fieldsExpired(i, key, fields)
			m.event(EventHash, "hexpired", i, key)
			if deleted {
				m.event(EventGeneric, "del", i, key)
			}
		})
	}
}

// expireProducers removes about limit records of idempotent producers that have expired. The next entry continues. Each Redis server does
// that by its own clock, even a replica. So it goes on during a migration, and replicas are sent nothing.
func (m *Machine) expireProducers(limit int) {
	now := m.state.Clock
	for i, db := range m.state.Databases {
		limit -= db.ExpireProducers(now, limit, func(key []byte, s *stream.Stream, records int) {
			m.beginEffects()
			m.keyChanged(i, key, call.InPlace)
			m.endEffects(move.Cause{Clock: now, Command: streams.ExpiryEffect(key, s), Work: call.WorkStore * int64(records)})
		})
	}
}
