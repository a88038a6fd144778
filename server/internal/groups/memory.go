package groups

import (
	"context"
	"runtime"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/server/maxmemory"
)

// Used memory is what maxmemory limits: what was in use when the server was created, the data as the machine counts them, and the
// buffers of clients. It is counted, not measured, so garbage in the Go heap is not part of it.

// UsedMemory returns the number of bytes that maxmemory limits. Deleted data do not count, even if not freed yet.
func (s *Set) UsedMemory() int64 {
	return s.usedWithoutClients() + s.node.Stats.ClientMemory.Load()
}

func (s *Set) usedWithoutClients() int64 {
	used := s.node.Stats.MemoryAtStart + s.node.Machine.Used()
	for _, g := range s.dataCopies() {
		used += g.Machine.Used()
	}
	return used
}

// GroupBytes returns the size of a group's data: that of this node's copy, or what the leader has reported. A copy that is still
// catching up will grow to the reported size.
func (s *Set) GroupBytes(mapped *clustermap.Group) int64 {
	if g := s.Hosted(mapped.Number); g != nil {
		return g.Machine.Used()
	}
	if g := s.CopyOf(mapped.Number); g != nil {
		return max(g.Machine.Used(), mapped.Status.Bytes)
	}
	return mapped.Status.Bytes
}

// memoryLeft returns by how many bytes the group may grow, and how many its fullest member has free. Both may be negative. They differ only
// in a spread cluster; see maxmemory.Share. Other nodes are taken to need as much as this one besides their data.
func (g *Copy) memoryLeft(limit int64) (growth, free int64) {
	if m := g.node.ClusterMap(); m.IsSpread() {
		if mapped := m.Group(g.Number); mapped != nil {
			share, free := maxmemory.Share(m, mapped, limit-g.node.Stats.MemoryAtStart-g.node.Stats.ClientMemory.Load(), g.set.GroupBytes)
			return share - g.Machine.Used(), free
		}
	}
	free = limit - g.set.UsedMemory()
	return free, free
}

// OverMemory reports whether a member of the group exceeds maxmemory, or the group is at capacity. For maxmemory this node stands for all,
// unless the cluster is spread.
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

// LacksRoomFor reports whether so many bytes exceed maxmemory beside the data, and keys may not be evicted. It leaves out the memory of
// clients, which differs between nodes and is known only as of the last tick.
func (s *Set) LacksRoomFor(bytes int64) bool {
	limit := s.node.Machine.MaxMemory()
	return limit > 0 && s.usedWithoutClients()+bytes > limit && s.node.Machine.EvictionPolicy() == eviction.NoEviction
}

// MakeRoom evicts keys while the group exceeds its share. It reports whether the group may take writes that need memory.
func (g *Copy) MakeRoom(ctx context.Context) bool {
	if !g.Eviction.MakeRoom(ctx) || g.Capacity.Reached() {
		return false
	}
	limit := g.Machine.MaxMemory()
	if limit == 0 || !g.node.ClusterMap().IsSpread() {
		return true
	}
	_, free := g.memoryLeft(limit)
	return maxmemory.Admits(g.Machine.EvictionPolicy(), limit, free)
}

// newEvictor returns what keeps used memory within maxmemory while this node leads the group.
func (g *Copy) newEvictor() *maxmemory.Evictor {
	return maxmemory.New(maxmemory.Config{
		Machine: g.Machine,
		Used: func() int64 {
			limit := g.Machine.MaxMemory()
			growth, _ := g.memoryLeft(limit)
			return limit - growth
		},
		Leads:    g.Leads,
		ClockLag: g.ClockLag,
		Propose:  g.proposeEvictions,
	})
}

// Tidy frees memory of deleted values that later entries have not freed, and stops when the time until has come. It
// reports whether there is more to free. An entry that waits for the machine's lock gets it before the next step: otherwise, entries
// take eight times as long meanwhile.
func (g *Copy) Tidy(until time.Time) (more bool) {
	for g.Machine.Tidy(TidyCells) {
		if !time.Now().Before(until) {
			return true
		}
		runtime.Gosched()
	}
	return false
}

// TidyCells is how many cells of deleted values are freed under one lock while there are no writes.
const TidyCells = 2048
