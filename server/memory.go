package server

import (
	"cmp"
	"context"
	"runtime"
	"runtime/metrics"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/maxmemory"
)

// Used memory is what maxmemory limits: what was in use when the server was created, the data as the machine counts them, and the
// buffers of clients. It is counted, not measured, so garbage in the Go heap is not part of it.

// usedMemory returns the number of bytes that maxmemory limits. Deleted data do not count, even if not freed yet.
func (s *Server) usedMemory() int64 {
	used := s.memoryAtStart + s.clientMemory.Load() + s.machine.Used()
	for _, g := range s.dataCopies() {
		used += g.machine.Used()
	}
	return used
}

// groupBytes returns the size of a group's data: that of this node's copy, or what the leader has reported. A copy that is still
// catching up will grow to the reported size.
func (s *Server) groupBytes(mapped *clustermap.Group) int64 {
	if g := s.hosted(mapped.Number); g != nil {
		return g.machine.Used()
	}
	if g := s.copyOf(mapped.Number); g != nil {
		return max(g.machine.Used(), mapped.Status.Bytes)
	}
	return mapped.Status.Bytes
}

// memoryLeft returns by how many bytes the group may grow, and how many its fullest member has free. Both may be negative. They differ only
// in a spread cluster; see maxmemory.Share. Other nodes are taken to need as much as this one besides their data.
func (g *group) memoryLeft(limit int64) (growth, free int64) {
	s := g.srv
	if m := s.clusterMap(); m.IsSpread() {
		if mapped := m.Group(g.number); mapped != nil {
			share, free := maxmemory.Share(m, mapped, limit-s.memoryAtStart-s.clientMemory.Load(), s.groupBytes)
			return share - g.machine.Used(), free
		}
	}
	free = limit - s.usedMemory()
	return free, free
}

// overMemory reports whether a member of the group exceeds maxmemory. Unless the cluster is spread, this node stands for all.
func (g *group) overMemory() bool {
	limit := g.machine.MaxMemory()
	if limit == 0 {
		return false
	}
	_, free := g.memoryLeft(limit)
	return free < 0
}

// makeRoom evicts keys while the group exceeds its share. It reports whether the group may take writes that need memory.
func (g *group) makeRoom(ctx context.Context) bool {
	if !g.eviction.MakeRoom(ctx) {
		return false
	}
	limit := g.machine.MaxMemory()
	if limit == 0 || !g.srv.clusterMap().IsSpread() {
		return true
	}
	_, free := g.memoryLeft(limit)
	return maxmemory.Admits(g.machine.EvictionPolicy(), limit, free)
}

// newEvictor returns what keeps used memory within maxmemory while this node leads the group.
func (g *group) newEvictor() *maxmemory.Evictor {
	s := g.srv
	return maxmemory.New(maxmemory.Config{
		Machine: g.machine,
		Used: func() int64 {
			limit := g.machine.MaxMemory()
			growth, _ := g.memoryLeft(limit)
			return limit - growth
		},
		Leads:    g.leads,
		ClockLag: g.clockLag,
		Propose: func(ctx context.Context, items [][]byte) error {
			ctx, cancel := context.WithTimeout(ctx, s.settings.requestTimeout())
			defer cancel()
			_, err := s.cluster().Propose(ctx, g.number, items, nil)
			return err
		},
	})
}

// heapBytes returns the size of the live objects in the Go heap. Garbage would make it differ by megabytes from one start to the next.
func heapBytes() int64 {
	runtime.GC()
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// memory holds the figures for INFO and MEMORY STATS, in bytes.
type memory struct {
	use     fsm.MemoryUse
	used    int64 // used memory: startup, clients, and what use counts
	startup int64
	clients int64
	peak    int64

	allocated int64 // objects in the Go heap, including garbage
	active    int64 // spans of the Go heap that contain objects
	mapped    int64 // held by the Go runtime, without what it has returned to the system
	resident  int64 // the resident set size of the process
	total     int64 // the memory of the computer
}

// readMemory returns the current figures.
func (s *Server) readMemory(machine fsm.Stats) memory {
	m := memory{use: machine.Memory, startup: s.memoryAtStart, clients: s.clientMemory.Load()}
	m.used = m.startup + m.use.Used() + m.use.Pending + m.clients
	s.stats.raisePeak(m.used)
	m.peak = s.stats.peakMemory.Load()
	names := []string{"/memory/classes/heap/objects:bytes", "/memory/classes/heap/unused:bytes",
		"/memory/classes/total:bytes", "/memory/classes/heap/released:bytes"}
	sample := make([]metrics.Sample, len(names))
	for i, name := range names {
		sample[i].Name = name
	}
	metrics.Read(sample)
	at := func(i int) int64 { return int64(sample[i].Value.Uint64()) }
	m.allocated, m.active, m.mapped = at(0), at(0)+at(1), at(2)-at(3)
	resident, total := systemMemory()
	m.resident, m.total = cmp.Or(resident, m.mapped+m.use.Used()), total // without a figure from the system, an estimate
	return m
}

// overhead returns how much of the used memory is not data.
func (m *memory) overhead() int64 { return m.used - m.dataset() }

// dataset returns the size of all keys and values.
func (m *memory) dataset() int64 { return m.use.Data }

// datasetShare returns the size of the data as a percentage of the memory that was added since the start.
func (m *memory) datasetShare() float64 { return 100 * fraction(m.dataset(), m.used-m.startup) }
