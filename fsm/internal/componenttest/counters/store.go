package counters

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/snapshot"
)

// maxCounters is low enough that every write, and every entry, can look at all counters.
const maxCounters = 100

// A counter counts the writes to one key.
type counter struct {
	db        int
	key       string
	writes    int64
	expiresAt int64 // ms since the epoch
}

// size returns the bytes that count toward the limits on memory. The size is computed rather than measured, because it must be the same on
// all nodes.
func (c *counter) size() int64 {
	const overhead = 40
	return overhead + int64(len(c.key))
}

// A store is the replicated state of the component.
type store struct {
	counters []counter // oldest first; a map would not have the same order on all nodes
	bytes    int64     // the sum of their sizes
}

func storeOf(st *state.State) *store { return state.Of[store](st) }

// find returns the counter of a key, or nil. The result is valid until a counter is added or removed.
func (s *store) find(db int, key []byte) *counter {
	for i := range s.counters {
		if c := &s.counters[i]; c.db == db && c.key == string(key) {
			return c
		}
	}
	return nil
}

func (s *store) add(c counter) {
	s.counters = append(s.counters, c)
	s.bytes += c.size()
}

// nextExpiry returns the earliest expiry time of any counter, or 0 if there are no counters.
func (s *store) nextExpiry() (at int64) {
	for _, c := range s.counters {
		at = machine.Earlier(at, c.expiresAt)
	}
	return at
}

// expire removes the counters that have expired by now.
func (s *store) expire(now int64) {
	var kept store
	for _, c := range s.counters {
		if c.expiresAt > now {
			kept.add(c)
		}
	}
	*s = kept
}

// clone returns a copy that later entries do not change.
func (s *store) clone() store { return store{counters: slices.Clone(s.counters), bytes: s.bytes} }

// freeze copies the counters under the lock. They are encoded later, while entries are applied.
func freeze(st *state.State) state.Frozen {
	frozen := storeOf(st).clone()
	return state.Frozen{Save: func(out *snapshot.Writer) {
		for _, c := range frozen.counters {
			out.Aux(fieldCounter, c.encode())
		}
	}}
}

func (c *counter) encode() []byte {
	b := binary.AppendUvarint(nil, uint64(c.db))
	b = wire.AppendBytes(b, c.key)
	b = binary.AppendUvarint(b, uint64(c.writes))
	return binary.AppendUvarint(b, uint64(c.expiresAt))
}

// load adds the counter that encode has written. The value comes from a file, so it may be damaged.
func load(st *state.State, value []byte) error {
	r := wire.NewReader(value)
	db := r.Uvarint()
	key := r.Bytes()
	writes := r.Uvarint()
	expiresAt := r.Uvarint()
	inRange := db < uint64(len(st.Databases)) && writes <= math.MaxInt64 && 0 < expiresAt && expiresAt <= math.MaxInt64
	if !r.Done() || !inRange {
		return errors.New("it is not a counter")
	}
	s := storeOf(st)
	if s.find(int(db), key) != nil {
		return state.ErrTwice
	}
	s.add(counter{db: int(db), key: string(key), writes: int64(writes), expiresAt: int64(expiresAt)})
	return nil
}
