package server

import (
	"bytes"
	"context"
	"os"
	"runtime/metrics"
	"strconv"
	"syscall"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/maxmemory"
)

// Used memory is what maxmemory limits: what was in use when the server was created, the data as the machine counts them, and the
// buffers of clients. It is counted, not measured, so garbage in the Go heap is not part of it.

// usedMemory returns the number of bytes that maxmemory limits. Deleted data do not count, even if not freed yet.
func (s *Server) usedMemory() int64 {
	used := s.memoryAtStart + s.clientMemory.Load()
	for _, g := range s.hostedGroups() {
		used += g.machine.Used()
	}
	return used
}

// overMemory reports whether used memory exceeds maxmemory.
func (s *Server) overMemory() bool {
	limit := s.machine.MaxMemory()
	return limit > 0 && s.usedMemory() > limit
}

// newEvictor returns what keeps used memory within maxmemory while this node leads the group.
func (g *group) newEvictor() *maxmemory.Evictor {
	s := g.srv
	return maxmemory.New(maxmemory.Config{
		Machine:  g.machine,
		Used:     s.usedMemory,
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

// heapBytes returns the size of all objects in the Go heap, including garbage.
func heapBytes() int64 {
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
	if b, err := os.ReadFile("/proc/self/statm"); err == nil {
		if f := bytes.Fields(b); len(f) > 1 {
			pages, _ := strconv.ParseInt(string(f[1]), 10, 64)
			m.resident = pages * int64(os.Getpagesize())
		}
	}
	var info syscall.Sysinfo_t
	if syscall.Sysinfo(&info) == nil {
		m.total = int64(info.Totalram) * int64(info.Unit)
	}
	return m
}

// overhead returns how much of the used memory is not data.
func (m *memory) overhead() int64 { return m.used - m.dataset() }

// dataset returns the size of all keys and values.
func (m *memory) dataset() int64 { return m.use.Data }

// datasetShare returns the size of the data as a percentage of the memory that was added since the start.
func (m *memory) datasetShare() float64 { return 100 * fraction(m.dataset(), m.used-m.startup) }
