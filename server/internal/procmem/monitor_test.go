package procmem

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/server/internal/cgroup"
)

const mb = 1_000_000

// process is a model of a process in a cgroup. Its sizes are in MB.
type process struct {
	*Monitor
	cgroupLimit, others      int64
	data, uncounted, garbage int64
	unallocated              int64
	marked, cycles, releases int64
	soft                     int64 // in bytes
}

func (p *process) read() heap {
	objects := (p.data + p.uncounted + p.garbage) * mb
	return heap{held: objects, objects: objects, live: p.marked * mb, cycles: p.cycles}
}

func (p *process) collect() { p.marked, p.garbage, p.cycles = p.data+p.uncounted, 0, p.cycles+1 }

func (p *process) release() { p.collect(); p.releases++ }

func (p *process) setSoftLimit(bytes int64) int64 {
	old := p.soft
	if bytes >= 0 {
		p.soft = bytes
	}
	return old
}

func (p *process) start(shared bool) *process {
	p.Monitor = newMonitor(Config{
		Shared:      shared,
		Counted:     func() int64 { return (p.data + p.unallocated) * mb },
		Unallocated: func() int64 { return p.unallocated * mb },
		Cgroup: func() cgroup.Memory {
			return cgroup.Memory{Limit: p.cgroupLimit * mb, Used: p.others*mb + p.read().held}
		},
	}, p)
	p.SetPercent(90)
	return p
}

// run does the periodic work for some seconds.
func (p *process) run(seconds int) {
	for range 5 * seconds {
		time.Sleep(time.Second / 5)
		if p.Check() {
			p.Release()
		}
	}
}

func TestRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&process{cgroupLimit: 1000, others: 100, soft: math.MaxInt64}).start(false)
		for _, step := range []struct {
			what       string
			do         func()
			room, soft int64
		}{
			{"the start", func() {}, 800, 850},
			{"garbage", func() { p.data, p.garbage = 799, 40 }, 1, 850},
			{"a write", func() { p.data += 2 }, -1, 850},
			{"a delete", func() { p.data, p.garbage = 700, 141 }, 100, 850},
			{"an empty filter", func() { p.unallocated = 60 }, 40, 850},
			{"a collection", func() { p.collect(); p.run(1) }, 40, 850},
			{"filling it", func() { p.data, p.unallocated = 750, 10 }, 40, 850},
			{"another one", func() { p.unallocated = 60; p.run(3) }, -10, 850},
			{"deleting both", func() { p.data, p.unallocated, p.garbage = 700, 0, 50 }, 100, 850},
			{"a large command", func() { p.uncounted = 105; p.collect(); p.run(1) }, -5, 850},
			{"its end", func() { p.uncounted, p.garbage = 0, 105; p.run(1) }, 100, 850},
			{"growth of another process", func() { p.others = 280; p.run(1) }, -80, 739},
			{"a larger limit", func() { p.cgroupLimit = 2000; p.run(1) }, 820, 1620},
			{"switching off", func() { p.SetPercent(0) }, Unlimited / mb, math.MaxInt64 / mb},
		} {
			step.do()
			if short, room := p.Short(), p.Room()/mb; short != (step.room < 0) || room != step.room || p.soft/mb != step.soft {
				t.Errorf("after %s: short %v, room %d, soft limit %d; want %d and %d", step.what, short, room, p.soft/mb, step.room, step.soft)
			}
		}
	})
}

// TestReserve: reservations share the whole limit of the cgroup, and do not take room from writes.
func TestReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&process{cgroupLimit: 1000, others: 100, soft: math.MaxInt64}).start(false)
		p.data = 700
		if !p.Reserve(150*mb, 0) || p.Reserve(60*mb, 0) || p.Room() != 100*mb {
			t.Errorf("of 200 MB, %d bytes are reserved, and the room is %d", p.reserved, p.Room())
		}
		p.uncounted = 75
		p.collect()
		if !p.Reserve(50*mb, 75*mb) {
			t.Error("what the caller has allocated counts twice")
		}
		p.Unreserve(200 * mb)
		if !p.Reserve(125*mb, 0) {
			t.Error("the memory is still reserved")
		}
		p.SetPercent(0)
		if !p.Reserve(2000*mb, 0) {
			t.Error("a limit that is to be ignored counts")
		}
	})
}

// TestOtherSettingsStay: a Monitor does not raise GOMEMLIMIT, and does nothing to the process of another program.
func TestOtherSettingsStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&process{cgroupLimit: 1000, soft: 500 * mb}).start(false)
		p.run(5)
		if p.soft != 500*mb {
			t.Errorf("the soft limit is %d", p.soft)
		}
		p = (&process{cgroupLimit: 1000, data: 950, garbage: 500, soft: math.MaxInt64}).start(true)
		p.run(5)
		if limit, _ := p.Usage(); p.Short() || p.releases > 0 || p.soft != math.MaxInt64 || limit != 1000*mb {
			t.Errorf("in a shared process: %+v", p)
		}
	})
}

func TestReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&process{data: 1000, garbage: 120, soft: math.MaxInt64}).start(false)
		for _, step := range []struct {
			what              string
			do                func()
			releases, garbage int64
		}{
			{"the usual garbage", func() { p.run(60) }, 0, 120},
			{"a load under which Go collects", func() {
				for range 60 {
					p.collect()
					p.garbage = 500
					p.run(1)
				}
			}, 0, 500},
			{"its end", func() { p.run(2) }, 1, 0},
			{"deletes during a long snapshot", func() { p.data, p.uncounted = 500, 500; p.run(150) }, 6, 0},
			{"FLUSHALL", func() { p.data, p.garbage = 0, 500; p.run(1) }, 1, 0},
			{"the end of the snapshot", func() { p.uncounted, p.garbage = 0, 500; p.run(600) }, 1, 0},
			{"a light load, for which a release would mean page faults", func() {
				for range 10 {
					p.collect()
					p.uncounted, p.garbage = 30, 0
					p.run(1)
					p.garbage = 30
					p.run(2)
					p.garbage = 40
					p.run(2)
				}
			}, 2, 40},
		} {
			p.releases = 0
			step.do()
			if p.releases != step.releases || p.garbage != step.garbage {
				t.Errorf("after %s: %d releases have left %d MB, want %d and %d", step.what, p.releases, p.garbage, step.releases, step.garbage)
			}
		}
	})
}

// TestGoCollector: this version of Go has the metrics, and they fit together.
func TestGoCollector(t *testing.T) {
	goCollector{}.release()
	if h := (goCollector{}).read(); h.cycles == 0 || h.live == 0 || h.held < h.objects+h.free {
		t.Errorf("got %+v", h)
	}
}

func TestTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := (&process{cgroupLimit: 300, data: 200, garbage: 50, soft: math.MaxInt64}).start(false)
		for p.Take(mb) && p.uncounted < 1000 {
			p.uncounted++
		}
		if p.uncounted != 90 || p.garbage != 0 {
			t.Errorf("buffers have got %d MB, beside %d MB of garbage; want 90 and 0", p.uncounted, p.garbage)
		}
		p.SetPercent(0)
		if !p.Take(1000 * mb) {
			t.Error("the limit applies although it is switched off")
		}
	})
}
