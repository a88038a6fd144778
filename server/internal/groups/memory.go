package groups

import (
	"context"
	"math"
	"runtime"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/server/maxmemory"
)

// Used memory is what maxmemory limits. It consists of the memory in use when the server was created, the data as the machine counts it,
// and the clients' buffers. It is counted rather than measured, so it does not include garbage in the Go heap.

// UsedMemory returns the number of bytes that maxmemory limits. Deleted data does not count, even if it has not been freed yet.
func (s *Set) UsedMemory() int64 {
	return s.usedWithoutClients() + s.node.Stats.ClientMemory.Load()
}

// UnallocatedMemory returns the part of UsedMemory that the data does not take yet, but may take at any time.
func (s *Set) UnallocatedMemory() int64 {
	bytes := s.node.Machine.Unallocated()
	for _, g := range s.dataCopies() {
		bytes += g.Machine.Unallocated()
	}
	return bytes
}

// LatentMemory returns the size of the caches that the data has not built yet, but may build at any time. UsedMemory does not include it.
func (s *Set) LatentMemory() int64 {
	bytes := s.node.Machine.Latent()
	for _, g := range s.dataCopies() {
		bytes += g.Machine.Latent()
	}
	return bytes
}

func (s *Set) usedWithoutClients() int64 {
	used := s.node.Stats.MemoryAtStart + s.node.Machine.Used()
	for _, g := range s.dataCopies() {
		used += g.Machine.Used()
	}
	return used
}

// chargedWithoutClients is like usedWithoutClients, but counts only what keys may be evicted for; see fsm.Machine.Charged.
func (s *Set) chargedWithoutClients() int64 {
	charged := s.node.Stats.MemoryAtStart + s.node.Machine.Charged()
	for _, g := range s.dataCopies() {
		charged += g.Machine.Charged()
	}
	return charged
}

// GroupBytes returns the size of a group's data: the size of this node's copy, or the size that the leader reported. A copy that is still
// catching up will grow to the reported size.
func (s *Set) GroupBytes(mapped *clustermap.Group) int64 {
	if g := s.Hosted(mapped.Number); g != nil {
		return g.Machine.Charged()
	}
	if g := s.CopyOf(mapped.Number); g != nil {
		return max(g.Machine.Charged(), mapped.Status.Bytes)
	}
	return mapped.Status.Bytes
}

// lastingBytes is like GroupBytes, but leaves out the keys with a TTL.
func (s *Set) lastingBytes(mapped *clustermap.Group) int64 {
	if g := s.Hosted(mapped.Number); g != nil {
		return g.Machine.Charged() - g.Machine.ExpiringBytes()
	}
	return mapped.Status.Bytes - mapped.Status.Expiring
}

// memoryLeft returns how many bytes the group may grow by, and how many bytes its fullest member has free. Both may be negative. They
// differ only in a sharded cluster; see maxmemory.Share. Other nodes are assumed to have the same overhead as this one.
func (g *Copy) memoryLeft(limit int64) (growth, free int64) {
	return g.memoryLeftWith(limit, g.set.GroupBytes)
}

// memoryLeftWith is like memoryLeft, but takes the sizes of the groups from sizeOf.
func (g *Copy) memoryLeftWith(limit int64, sizeOf func(*clustermap.Group) int64) (growth, free int64) {
	if m := g.node.ClusterMap(); m.IsSpread() {
		if mapped := m.Group(g.Number); mapped != nil {
			share, free := maxmemory.Share(m, mapped, limit-g.node.Stats.MemoryAtStart-g.clientMemory(), sizeOf)
			return share - g.Machine.Charged(), free
		}
	}
	free = limit - g.set.chargedWithoutClients() - g.clientMemory()
	return free, free
}

// clientMemory returns the memory of clients that counts toward maxmemory. No keys are evicted for a long request while it arrives, because
// it may turn out too long to be stored. Its parts count once they are in the log, unless it stores nothing.
func (g *Copy) clientMemory() int64 {
	if g.Machine.EvictionPolicy() == eviction.NoEviction {
		return g.node.Stats.ClientMemory.Load()
	}
	return g.node.Stats.ShortClientMemory.Load()
}

// dataShare returns the size of the group's data at which maxmemory is reached, for fsm.Limits.Share. Under noeviction, the free memory is
// divided among the node's groups, which admit writes concurrently.
func (g *Copy) dataShare() int64 {
	limit := min(g.Machine.MaxMemory(), math.MaxInt64/2) // so that the sum cannot overflow
	if limit == 0 || !g.Machine.HasLevel(fsm.LevelDefaults) {
		return 0
	}
	for {
		data := g.Machine.DataBytes()
		growth, free := g.memoryLeft(limit)
		if g.Machine.EvictionPolicy() == eviction.NoEviction {
			growth = max(0, free) / int64(max(1, len(g.set.dataCopies())))
		}
		if data == g.Machine.DataBytes() { // otherwise the growth was measured for a different state
			return max(1, data+growth)
		}
	}
}

// OverMemory reports whether a member of the group exceeds maxmemory, or the group is at capacity. Unless the cluster is sharded, all
// members have the same data, so only this node's memory is compared with maxmemory.
func (g *Copy) OverMemory() bool {
	if g.Capacity.Reached() {
		return true
	}
	limit := g.Machine.MaxMemory()
	if limit == 0 {
		return false
	}
	_, free := g.memoryLeft(limit)
	return free < 0
}

// LacksRoomFor reports whether the data plus the given number of bytes exceeds maxmemory while keys may not be evicted. It ignores the
// memory of clients, which differs between nodes and is known only as of the last tick.
func (s *Set) LacksRoomFor(bytes int64) bool {
	limit := s.node.Machine.MaxMemory()
	return limit > 0 && s.usedWithoutClients()+bytes > limit && s.node.Machine.EvictionPolicy() == eviction.NoEviction
}

// MakeRoom evicts keys while the group exceeds its share of maxmemory. It reports whether the group may accept writes that need memory.
func (g *Copy) MakeRoom(ctx context.Context) bool {
	if !g.Eviction.MakeRoom(ctx) || g.Capacity.Reached() {
		return false
	}
	limit := g.Machine.MaxMemory()
	if limit == 0 || !g.node.ClusterMap().IsSpread() {
		return true
	}
	policy := g.Machine.EvictionPolicy()
	_, free := g.memoryLeftWith(limit, func(mapped *clustermap.Group) int64 {
		if mapped.Number != g.Number && policy.Volatile() {
			return g.set.lastingBytes(mapped) // its leader evicts as many of the other keys as necessary
		}
		return g.set.GroupBytes(mapped)
	})
	return maxmemory.Admits(policy, limit, free)
}

// newEvictor returns the evictor that keeps used memory within maxmemory while this node leads the group.
func (g *Copy) newEvictor() *maxmemory.Evictor {
	return maxmemory.New(maxmemory.Config{
		Machine: g.Machine,
		Used: func() int64 {
			limit := g.Machine.MaxMemory()
			growth, _ := g.memoryLeft(limit)
			return limit - growth
		},
		Leads:         g.Leads,
		SortInUse:     (&victimCheck{copy: g}).sortInUse,
		Overdraft:     g.Machine.Overdraft,
		MayEvictLater: g.Machine.MayEvictLater,
		Propose:       g.proposeEvictions,
	})
}

// Tidy frees the memory of deleted values that later entries have not freed, and stops at the deadline. It reports whether there is more to
// free. It yields between steps, so that an entry that is waiting for the machine's lock gets it; otherwise entries would take eight times
// as long while Tidy runs.
func (g *Copy) Tidy(deadline time.Time) (more bool) {
	for g.Machine.Tidy(TidyCells) {
		if !time.Now().Before(deadline) {
			return true
		}
		runtime.Gosched()
	}
	return false
}

// TidyCells is how many arena cells of deleted values Tidy frees each time it takes the machine's lock.
const TidyCells = 2048
