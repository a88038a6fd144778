package info

import (
	"cmp"
	"runtime/metrics"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
)

// memory holds the figures for INFO and MEMORY STATS, in bytes.
type memory struct {
	use     fsm.MemoryUse
	used    int64 // startup + clients + the machine's memory, including what it has yet to free
	startup int64
	clients int64
	peak    int64

	allocated int64 // objects in the Go heap, including garbage
	active    int64 // spans of the Go heap that contain objects
	mapped    int64 // held by the Go runtime, without what it has returned to the system
	resident  int64 // the resident set size of the process
	total     int64 // the system's memory, or cgroupLimit if that is less

	cgroupLimit, cgroupUsed int64 // see procmem.Monitor.Usage
}

// readMemory returns the current figures.
func (rep *Reporter) readMemory(machine fsm.Stats) memory {
	m := memory{use: machine.Memory, startup: rep.Node.Stats.MemoryAtStart, clients: rep.Node.Stats.ClientMemory.Load()}
	m.use.Pending += rep.Groups.BacklogBytes()
	m.used = m.startup + m.use.Used() + m.use.Pending + m.clients
	rep.Node.Stats.Peak.Raise(m.used)
	m.peak = rep.Node.Stats.Peak.Bytes.Load()
	names := []string{"/memory/classes/heap/objects:bytes", "/memory/classes/heap/unused:bytes",
		"/memory/classes/total:bytes", "/memory/classes/heap/released:bytes"}
	sample := make([]metrics.Sample, len(names))
	for i, name := range names {
		sample[i].Name = name
	}
	metrics.Read(sample)
	at := func(i int) int64 { return int64(sample[i].Value.Uint64()) }
	objects := at(0)
	unused := at(1)
	reserved := at(2)
	released := at(3)
	m.allocated = objects
	m.active = objects + unused
	m.mapped = reserved - released
	resident, total := systemMemory()
	m.resident = cmp.Or(resident, m.mapped+m.use.Used()) // estimated if the system reports no RSS
	m.total = total                                      // 0 if unknown
	m.cgroupLimit, m.cgroupUsed = rep.Node.Memory.Usage()
	if m.cgroupLimit > 0 && (total == 0 || m.cgroupLimit < total) {
		m.total = m.cgroupLimit
	}
	return m
}

// overhead returns how much of the used memory is not data.
func (m *memory) overhead() int64 { return m.used - m.dataset() }

// dataset returns the size of all keys and values.
func (m *memory) dataset() int64 { return m.use.Data }

// datasetShare returns the size of the data as a percentage of the memory that was added since the start.
func (m *memory) datasetShare() float64 { return 100 * core.Fraction(m.dataset(), m.used-m.startup) }
