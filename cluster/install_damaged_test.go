package cluster

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSnapshotDamagedOnTheWay: a snapshot is damaged while it is sent. The receiver must discard it, and the leader must send it
// again.
func TestSnapshotDamagedOnTheWay(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var arrived atomic.Int32
		c := newTestCluster(t, 3, func(o *Options) {
			avoidElections(o)
			o.VerifySnapshot = func(r io.Reader) error {
				if b, err := io.ReadAll(r); err != nil || len(b) == 0 || b[len(b)-1] != '}' {
					t.Errorf("VerifySnapshot got %d bytes that are not a complete snapshot: %v", len(b), err)
				}
				if arrived.Add(1) == 1 {
					return errors.New("a bit has flipped")
				}
				return nil
			}
		})
		f := c.followers()[0]
		last := c.put("acknowledged=1")
		redistest.Eventually(t, "the follower to apply the write", func() bool { return f.Status(0).Applied >= last })
		c.requireSnapshot(f)
		c.net.heal(f.Addr())
		c.checkEqual()
		if arrived.Load() < 2 || len(f.fatalErrors()) > 0 {
			t.Errorf("%d snapshots arrived, want at least 2; fatal errors: %v", arrived.Load(), f.fatalErrors())
		}
		f.machine.mu.Lock()
		defer f.machine.mu.Unlock()
		if n := f.machine.unloads; n == 0 || n >= int(arrived.Load()) {
			t.Errorf("the old state was dropped %d times for %d snapshots, of which one was damaged", n, arrived.Load())
		}
	})
}

// TestNewestSnapshotDoesNotLoad: a node has installed a snapshot and emptied its log, but its version cannot load that snapshot.
// It must refuse to start. If it used an older snapshot, it would lack writes that it has acknowledged. A version that can load
// the snapshot starts.
func TestNewestSnapshotDoesNotLoad(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		f := c.followers()[0]
		if err := f.TakeSnapshot(testContext(t), 0); err != nil {
			t.Fatal(err)
		}
		last := c.put("acknowledged=1")
		redistest.Eventually(t, "the follower to apply the write", func() bool { return f.Status(0).Applied >= last })
		f.machine.mu.Lock()
		f.machine.maxLoadable = last
		f.machine.mu.Unlock()
		c.requireSnapshot(f)
		c.net.heal(f.Addr())
		redistest.Eventually(t, "the follower to report a fatal error", func() bool { return len(f.fatalErrors()) > 0 })
		f.kill()
		old := newTestMachine()
		old.maxLoadable = last
		o := f.options
		o.Listen, o.Machine, o.Join = f.Addr(), old, nil
		n, err := openTestNode(t, c.net, o)
		if err == nil {
			t.Errorf("the node started without its newest snapshot: %+v", n.Status(0))
			n.kill()
		} else if !strings.Contains(err.Error(), errUnloadable.Error()) {
			t.Errorf("the node refused to start with %v, want errUnloadable", err)
		}
		c.restart(f, nil)
		c.checkEqual()
	})
}

// TestWholeLogCompacted: the leader is idle and its log is empty after a snapshot. A follower that starts must still learn which
// entries are committed.
func TestWholeLogCompacted(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, func(o *Options) { avoidElections(o); o.SnapshotBytes = 1 << 50 })
		for _, n := range c.nodes {
			n.machine.disableHistory()
		}
		leader, f := c.leader(), c.followers()[0]
		leader.KeepLog(1)
		var last uint64
		// A node that has just joined may still add an entry of its own. That one would stay in the log, so the steps are repeated.
		redistest.Eventually(t, "the leader's log to be empty", func() bool {
			var err error
			last, err = leader.Propose(testContext(t), 0, [][]byte{[]byte("a=" + strings.Repeat("x", 10000)), []byte("a=1")}, nil)
			if err != nil {
				t.Fatal(err)
			}
			redistest.Eventually(t, "the follower to apply the write", func() bool { return f.Status(0).Applied >= last })
			if err := leader.TakeSnapshot(testContext(t), 0); err != nil {
				t.Fatal(err)
			}
			end, err := leader.groups()[0].stores.Log.LastIndex()
			return end == 0 && err == nil
		})
		f.kill()
		c.restart(f, nil)
		redistest.Eventually(t, "the follower to apply what is committed", func() bool { return f.Status(0).Applied >= last })
	})
}
