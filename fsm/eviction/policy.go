package eviction

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/keyspace"
)

// Policy says which keys are evicted, as maxmemory-policy does.
type Policy uint8

// The policies.
const (
	VolatileLRU Policy = iota
	VolatileLFU
	VolatileRandom
	VolatileTTL
	AllKeysLRU
	AllKeysLFU
	AllKeysRandom
	NoEviction
	VolatileLRM
	AllKeysLRM
)

// Policies returns the names of the policies, in the order of their numbers.
func Policies() []string {
	return []string{"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
		"allkeys-lru", "allkeys-lfu", "allkeys-random", "noeviction", "volatile-lrm", "allkeys-lrm"}
}

// ParsePolicy returns the policy with the given name, which must be one of Policies.
func ParsePolicy(name string) Policy { return Policy(slices.Index(Policies(), name)) }

// LFU reports whether the policy depends on how often a key is used, rather than on when it was last used.
func (p Policy) LFU() bool { return p == VolatileLFU || p == AllKeysLFU }

// LRM reports whether the policy evicts the least recently modified keys. It is LRU, but only a change counts as a use of a key.
func (p Policy) LRM() bool { return p == VolatileLRM || p == AllKeysLRM }

// Volatile reports whether the policy evicts only keys that have a deadline.
func (p Policy) Volatile() bool { return p <= VolatileTTL || p == VolatileLRM }

// Random reports whether the policy chooses keys at random.
func (p Policy) Random() bool { return p == VolatileRandom || p == AllKeysRandom }

// Protects reports whether a key must not be evicted. It returns false for NoEviction, so keys that were already chosen under another
// policy are still evicted.
func (p Policy) Protects(ref keyspace.Ref) bool { return p.Volatile() && ref.Deadline() == 0 }
