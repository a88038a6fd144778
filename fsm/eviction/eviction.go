// Package eviction chooses the keys that are evicted when memory is low.
//
// A Chooser works like Redis: it looks at some keys of each database and keeps the best candidates in a pool, from which it
// takes the next victim. Which candidate is best depends on the Policy: the key that has not been used for the longest time, the
// one that is used least often, or the one that expires first. Only the leader chooses; the deletion is a log entry.
package eviction

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Config holds the eviction parameters.
type Config struct {
	Policy  Policy
	Samples int // keys to sample per database for each victim: maxmemory-samples
	LFU     keyspace.LFU
}

// Victim is a key chosen for eviction.
type Victim struct {
	DB    int
	Key   []byte
	Bytes int64 // memory that deleting it frees
}

// Chooser chooses victims. It remembers good candidates from earlier calls to Choose, so that a few new samples are enough, and
// the victims that have not been passed to Done yet, so that no key is chosen twice. It is used by one goroutine at a time. The zero value
// is ready to use.
type Chooser struct {
	// IsHeld, if not nil, reports whether a key cannot be evicted at the moment. Choose passes over such keys.
	IsHeld func(db int, key []byte) bool

	pool   []candidate // sorted by score; the best candidate is last
	policy Policy      // the policy under which the pool was filled
	chosen map[databaseKey]bool
	turn   int // the database of the last victim, under the random policies
}

const (
	poolSize   = 16
	maxVictims = 64 // per call to Choose
)

// candidate is a key that might be evicted.
type candidate struct {
	db    int
	key   []byte
	score uint64 // higher scores are evicted first
}

type databaseKey struct {
	db  int
	key string
}

// Choose returns keys whose deletion frees at least needBytes, but no more than maxVictims keys. It returns no keys if
// the policy protects all keys. now is the time in ms since the epoch; random choices depend on seed.
func (c *Chooser) Choose(databases []*keyspace.Database, config Config, now int64, seed uint64, needBytes int64) (victims []Victim) {
	if config.Policy == NoEviction {
		return nil
	}
	if c.policy != config.Policy {
		c.policy = config.Policy
		c.pool = nil
	}
	s := sampling{config, c, databases, random.Source(seed), now}
	for len(victims) < maxVictims && needBytes > 0 {
		v, ok := s.next()
		if !ok {
			break
		}
		c.add(v)
		victims = append(victims, v)
		needBytes -= v.Bytes
	}
	return victims
}

func (c *Chooser) add(v Victim) {
	if c.chosen == nil {
		c.chosen = map[databaseKey]bool{}
	}
	c.chosen[databaseKey{v.DB, bigcopy.String(v.Key)}] = true
}

// Done forgets victims that have been evicted, or that will not be.
func (c *Chooser) Done(victims []Victim) {
	for _, v := range victims {
		delete(c.chosen, databaseKey{v.DB, bigcopy.String(v.Key)})
	}
}

// sampling holds the state of one call to Choose.
type sampling struct {
	Config
	*Chooser
	databases []*keyspace.Database
	random    random.Source
	now       int64
}

// skips reports whether a key has been chosen already, or cannot be evicted at the moment.
func (s *sampling) skips(db int, key []byte) bool {
	return s.chosen[databaseKey{db, string(key)}] || (s.IsHeld != nil && s.IsHeld(db, key))
}

// next chooses a victim.
func (s *sampling) next() (Victim, bool) {
	if s.Policy.Random() {
		return s.any()
	}
	for range 4 * poolSize {
		if s.Policy != VolatileTTL || len(s.pool) == 0 { // VolatileTTL visits keys in expiry order, so refill only an empty pool
			s.refill()
		}
		n := len(s.pool)
		if n == 0 {
			break
		}
		c := s.pool[n-1]
		s.pool = s.pool[:n-1]
		if v, ok := s.victim(c.db, c.key, c.score); ok {
			return v, true
		}
	}
	return Victim{}, false
}

// victim returns a key as a victim, if it may be evicted and still has at least the given score.
func (s *sampling) victim(number int, key []byte, score uint64) (Victim, bool) {
	if number >= len(s.databases) || s.skips(number, key) {
		return Victim{}, false
	}
	db := s.databases[number]
	ref, found := db.Find(key)
	if !found || db.Paused(ref) || s.Policy.Protects(ref) || s.score(ref) < score {
		return Victim{}, false
	}
	return Victim{number, key, db.Size(ref)}, true
}

// candidates returns how many keys of a database the policy does not protect.
func (s *sampling) candidates(db *keyspace.Database) int {
	if s.Policy.Volatile() {
		return db.Expires()
	}
	return db.Len()
}

// draw returns a random key of db that the policy does not protect.
func (s *sampling) draw(db *keyspace.Database) keyspace.Ref {
	if s.Policy.Volatile() {
		return db.NthExpiring(s.random.IntN(db.Expires()))
	}
	return db.Nth(s.random.IntN(db.Len()))
}

// any chooses a victim under a random policy, taking the databases in turn.
func (s *sampling) any() (Victim, bool) {
	const tries = 8 // per database; one draw is not enough, because most keys may have been chosen already
	for range s.databases {
		s.turn = (s.turn + 1) % len(s.databases)
		db := s.databases[s.turn]
		if s.candidates(db) == 0 {
			continue
		}
		for range tries {
			if v, ok := s.victim(s.turn, bytes.Clone(db.Key(s.draw(db))), 0); ok {
				return v, true
			}
		}
	}
	return Victim{}, false
}

// refill adds some keys of each database to the pool, if they are better candidates than those already in it.
func (s *sampling) refill() {
	for i, db := range s.databases {
		n := s.candidates(db)
		if n == 0 {
			continue
		}
		samples := min(n, s.Samples)
		switch {
		case s.Policy == VolatileTTL:
			s.soonest(i, db)
		case s.Policy.Volatile():
			for range samples {
				s.consider(i, db, s.draw(db))
			}
		default:
			s.neighbours(i, db, samples)
		}
	}
}

// neighbours considers consecutive keys in the database's canonical order, beginning with a random key. That order is by hash, so
// consecutive keys are as good as independent samples, and cheaper.
func (s *sampling) neighbours(number int, db *keyspace.Database, samples int) {
	first := db.Nth(s.random.IntN(db.Len()))
	look := func(ref keyspace.Ref) {
		if samples > 0 {
			s.consider(number, db, ref)
			samples--
		}
	}
	db.Scan(first.Cursor(), samples, look)
	if samples > 0 {
		db.Scan(0, samples, look)
	}
}

// soonest considers the keys of a database that expire first.
func (s *sampling) soonest(number int, db *keyspace.Database) {
	left := poolSize
	db.EachExpiring(func(ref keyspace.Ref) bool {
		if !s.skips(number, db.Key(ref)) {
			s.consider(number, db, ref)
			left--
		}
		return left > 0
	})
}

// consider adds a key to the pool if there is room, or if it is a better candidate than the worst in the pool.
func (s *sampling) consider(number int, db *keyspace.Database, ref keyspace.Ref) {
	score := s.score(ref)
	key := db.Key(ref)
	noRoom := len(s.pool) == poolSize && score <= s.pool[0].score
	if noRoom || db.Paused(ref) || s.skips(number, key) || s.pooled(number, key) {
		return
	}
	if len(s.pool) == poolSize {
		s.pool = slices.Delete(s.pool, 0, 1)
	}
	at, _ := slices.BinarySearchFunc(s.pool, score, func(o candidate, score uint64) int { return cmp.Compare(o.score, score) })
	s.pool = slices.Insert(s.pool, at, candidate{number, bytes.Clone(key), score})
}

func (s *sampling) pooled(number int, key []byte) bool {
	return slices.ContainsFunc(s.pool, func(c candidate) bool { return c.db == number && bytes.Equal(c.key, key) })
}

// score rates a key as a candidate for eviction.
func (s *sampling) score(ref keyspace.Ref) uint64 {
	switch {
	case s.Policy == VolatileTTL:
		return ^uint64(ref.Deadline()) // an earlier deadline gets a higher score
	case s.Policy.LFU():
		return uint64(math.MaxUint8 - ref.Access().Count(keyspace.AccessedAt(s.now, true), s.LFU))
	}
	return uint64(ref.Access().Idle(s.now))
}
