package cluster

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/reporting"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// shownWork has the meter that Options.OnLoad or Options.OnReceive was given, until the work has ended.
type shownWork struct{ atomic.Pointer[meter.Meter] }

func (w *shownWork) show(m *meter.Meter) func() {
	w.Store(m)
	return func() { w.CompareAndSwap(m, nil) }
}

// TestInstallIsShown: a follower shows the leader's snapshot while it receives and loads it, and not afterwards.
func TestInstallIsShown(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		var load, receive shownWork
		f := c.add(func(o *Options) {
			avoidElections(o)
			o.OnLoad, o.OnReceive = load.show, receive.show
		})
		c.requireSnapshot(f)
		f.machine.restoring.Lock()
		c.net.heal(f.Addr())
		shown := becomes(func() bool { return load.Load() != nil && receive.Load() != nil })
		if size := f.Status(0).SnapshotBytes; shown {
			if got, loaded := receive.Load().At(time.Now()), load.Load().At(time.Now()); got.Done != size || got.Total != size ||
				loaded.Total != size {
				t.Errorf("of %d bytes, the node has received %#v, and loaded %#v", size, got, loaded)
			}
		}
		f.machine.restoring.Unlock()
		if !shown {
			t.Fatal("the snapshot was not shown")
		}
		redistest.Eventually(t, "the work to end", func() bool { return load.Load() == nil && receive.Load() == nil })
	})
}

// heldMachine writes a snapshot only when goOn is closed.
type heldMachine struct {
	Machine
	goOn chan struct{}
}

func (m heldMachine) Snapshot() (func(io.Writer) error, func(), error) {
	write, release, err := m.Machine.Snapshot()
	return func(w io.Writer) error { <-m.goOn; return write(w) }, release, err
}

// TestWritingIsLogged: a node that takes long to write a snapshot logs how far it is.
func TestWritingIsLogged(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		lines, goOn := &lineCounter{wanted: "writing a snapshot"}, make(chan struct{})
		o := testOptions(t)
		o.Log = lines.logger()
		o.Machine = heldMachine{newTestMachine(), goOn}
		o.SavedKeys = func() (int64, int64) { return 1, 4 }
		n, err := Open(testContext(t), o)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = n.Close(testContext(t)) }()
		redistest.Eventually(t, "the node to lead", func() bool { return n.Status(0).Ready })
		taken := make(chan error)
		go func() { taken <- n.TakeSnapshot(testContext(t), 0) }()
		logged := becomes(func() bool { return lines.count.Load() > 0 })
		close(goOn)
		if err := <-taken; err != nil || !logged {
			t.Errorf("the snapshot has ended with %v; its progress was logged: %v", err, logged)
		}
	})
}

// slowMachine takes a while for each entry, as long as slow is set.
type slowMachine struct {
	*testMachine
	slow atomic.Bool
}

func (m *slowMachine) ApplyAt(index, term uint64, timestamp int64, times []int64, seed uint64, items [][]byte, sinks []any) int {
	if m.slow.Load() {
		time.Sleep(reporting.ReplayPoll)
	}
	return m.testMachine.ApplyAt(index, term, timestamp, times, seed, items, sinks)
}

// TestReplayIsShown: a node that takes long to apply its log after a start shows how far it is.
func TestReplayIsShown(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		for range 100 {
			n.put("a=1")
		}
		n.kill()
		var load shownWork
		m := &slowMachine{testMachine: newTestMachine()}
		m.slow.Store(true)
		o := n.options
		o.Machine, o.OnLoad = m, load.show
		again, err := Open(testContext(t), o)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = again.Close(testContext(t)) }()
		redistest.Eventually(t, "a part of the replay to be shown", func() bool {
			shown := load.Load()
			return shown != nil && shown.At(time.Now()).Percent() > 0 && shown.At(time.Now()).Percent() < 100
		})
		m.slow.Store(false)
		redistest.Eventually(t, "the replay to end", func() bool { return load.Load() == nil })
	})
}

// TestMissingLeaderIsLoggedOnce: a node that has lost the others logs one warning, however long that lasts.
func TestMissingLeaderIsLoggedOnce(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		lines := &lineCounter{wanted: "reaches no leader"}
		c := newTestCluster(t, 2, nil)
		n := c.add(func(o *Options) { o.Log = lines.logger() })
		o := n.groups()[0].newOutages()
		now := time.Now()
		redistest.Eventually(t, "a leader", func() bool {
			hasLeader := n.Status(0).LeaderID != "" // read first, so that the last Check sees the leader too
			o.Check(now)
			return hasLeader
		})
		c.net.cut(n.Addr())
		redistest.Eventually(t, "the leader to be missed", func() bool { return n.Status(0).LeaderID == "" })
		n.kill() // so that its own housekeeping logs nothing more
		before := lines.count.Load()
		for range 60 {
			now = now.Add(time.Second)
			o.Check(now)
		}
		if got := lines.count.Load() - before; got != 1 {
			t.Errorf("there are %d warnings, want 1", got)
		}
	})
}
