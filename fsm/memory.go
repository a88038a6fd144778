package fsm

import (
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/internal/components/evictions"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
)

// MemoryUse says how much memory the data takes, in bytes, and for what.
type MemoryUse = keyspace.MemoryUse

// Used returns how many bytes the data took after the last entry.
func (m *Machine) Used() int64 { return m.core().Used() }

// Charged returns the part of Used that counts toward maxmemory. No keys are evicted for the parts of a long command that stores nothing, or
// for the commands of pending transactions.
func (m *Machine) Charged() int64 { return m.core().Charged() }

// DataBytes is like Charged, but returns the size that Apply compares with Limits.Share. It leaves out what differs between nodes.
func (m *Machine) DataBytes() int64 { return m.core().DataBytes() }

// Overdraft returns how many bytes commands such as COPY have stored beyond Limits.Share, while keys could be evicted. It is a running
// total, for Limits.Overdraft.
func (m *Machine) Overdraft() int64 { return m.core().Overdraft() }

// ExpiringBytes returns the part of Used that the keys with a TTL take.
func (m *Machine) ExpiringBytes() int64 { return m.core().ExpiringBytes() }

// Unallocated returns the part of Used that takes no memory on this node yet, such as the untouched pages of a filter or a bitmap.
func (m *Machine) Unallocated() int64 { return m.core().Unallocated() }

// Latent returns the size of the caches that this node has not built yet, but that a command may build. Used does not include it.
func (m *Machine) Latent() int64 { return m.core().Latent() }

// SnapshotBytes returns an approximate upper bound for the size of a snapshot after the last entry.
func (m *Machine) SnapshotBytes() int64 { return m.Used() + search.Of(m.core()).CacheBytes() }

// Room returns how many more bytes fit into the fullest database, whose arena has a fixed capacity. If the result is negative, the leader
// must refuse commands that need memory.
func (m *Machine) Room() int64 { return m.core().Room() }

// Tidy frees about the given number of arena cells that belong to deleted values, and defragments memory. It reports whether work is left.
// Apply does the same with each entry, so Tidy is needed only while no entries arrive.
func (m *Machine) Tidy(cells int) (more bool) { return m.core().Tidy(cells) }

// MaxMemory returns the value of maxmemory: how many bytes the leader may use, or 0 for no limit.
func (m *Machine) MaxMemory() int64 { return evictions.MaxMemory(m.core().Settings()) }

// Tenacity returns maxmemory-eviction-tenacity.
func (m *Machine) Tenacity() int { return evictions.Tenacity(m.core().Settings()) }

// EvictionPolicy returns maxmemory-policy, or eviction.NoEviction in import mode.
func (m *Machine) EvictionPolicy() eviction.Policy { return evictions.Policy(m.core().Settings()) }

// Victim is a key chosen for eviction.
type Victim = eviction.Victim

// Eviction chooses keys to evict; see Machine.Choose.
type Eviction = eviction.Chooser

// Choose returns keys whose eviction frees at least need bytes, or as many keys as one call may return. It returns no keys if the policy
// protects them all, during a migration, or in import mode. elapsed and seed are as for Read.
func (m *Machine) Choose(ev *Eviction, elapsed int64, seed uint64, need int64) (victims []Victim) {
	return evictions.Choose(m.core(), ev, elapsed, seed, need)
}

// MayEvictLater reports whether need bytes may be freed once the pending transactions have released their keys, which Choose passes over.
func (m *Machine) MayEvictLater(need int64) bool { return evictions.MayEvictLater(m.core(), need) }

// Evict returns the item that deletes keys of a database to free memory.
func Evict(db int, keys [][]byte) []byte { return evictions.Evict(db, keys) }

// A KeyUse says how recently and how often a key has been used. Each node knows only its own reads, and the accesses in the log.
type KeyUse = evictions.Use

// UseOf returns how this node has seen a key used.
func (m *Machine) UseOf(db int, key []byte) KeyUse { return evictions.UseOf(m.core(), db, key) }

// CombineUses returns the use of a key in a whole group, given its use on each member.
func (m *Machine) CombineUses(uses []KeyUse) KeyUse { return evictions.Combine(m.core(), uses) }

// AdoptUse makes this node take a key to be used at least as recently, or as often, as use says.
func (m *Machine) AdoptUse(db int, key []byte, use KeyUse) { evictions.Adopt(m.core(), db, key, use) }

// RenewUses makes the keys in some slots count as used now. It takes the read lock for a few keys at a time.
func (m *Machine) RenewUses(among slots.Set) { evictions.Renew(m.core(), among) }
