package cluster

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// flippingDisk is a log that returns one entry with a flipped bit.
type flippingDisk struct {
	storage.Backend
	index atomic.Uint64 // the index of that entry; 0 means that all entries are returned unchanged
}

func (d *flippingDisk) GetLog(index uint64, l *raft.Log) error {
	err := d.Backend.GetLog(index, l)
	if err == nil && index == d.index.Load() {
		l.Data = storagetest.Flip(len(l.Data) - 10)(slices.Clone(l.Data))
	}
	return err
}

// dropCachedEntries removes all entries from the node's cache, so that the node reads them from its disk.
func (n *testNode) dropCachedEntries() {
	for range 2 { // the first call only notes that no entry has been added since
		n.groups()[0].stores.Log.TrimCache()
	}
}

// TestDamagedEntryIsNotSent: a bit flips in an entry on the leader's disk. A follower that was disconnected needs that entry. The
// leader must not send the damaged entry. It stops with an error that asks for a restart, and the follower gets the entry from
// the next leader.
func TestDamagedEntryIsNotSent(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var disks []*flippingDisk
		c := newTestCluster(t, 3, func(o *Options) {
			avoidElections(o)
			d := &flippingDisk{}
			disks = append(disks, d)
			o.wrapLog = func(l storage.Backend) storage.Backend { d.Backend = l; return d }
		})
		leader, away := c.leader(), c.followers()[0]
		c.net.cut(away.Addr())
		for range maxAppendEntries { // the leader may have a first message with these in its memory
			leader.put("b=1")
		}
		index := leader.put("a=1")
		leader.put("b=1")
		leader.dropCachedEntries()
		disks[slices.Index(c.nodes, leader)].index.Store(index)
		c.net.heal(away.Addr())
		redistest.Eventually(t, "the leader to report a fatal error", func() bool { return len(leader.fatalErrors()) > 0 })
		var again interface{ StartAgain() bool }
		if err := leader.fatalErrors()[0]; !errors.As(err, &again) || !strings.Contains(err.Error(), entry.ErrChecksum.Error()) {
			t.Errorf("the leader stopped with %v, want a checksum error that asks for a restart", err)
		}
		redistest.Eventually(t, "the follower to apply the entry", func() bool { return away.machine.get("a") == "1" })
		for _, n := range c.nodes {
			if got := n.fatalErrors(); n != leader && len(got) > 0 {
				t.Errorf("a node without damage reported fatal errors: %v", got)
			}
		}
	})
}

// TestDamagedMessageIsRefused: an entry is damaged while it is sent. The follower refuses the message
// and keeps running. It accepts the entry when the leader sends it again undamaged.
func TestDamagedMessageIsRefused(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, away := c.leader(), c.followers()[0]
		c.net.cut(away.Addr())
		const damaged = "a=a value that is damaged on its way"
		index := leader.put(damaged)
		last := leader.put("b=1")
		c.net.damage(damaged) // the other follower has the entry already
		refused := away.groups()[0].committed.Refused
		before := refused()
		c.net.heal(away.Addr())
		redistest.Eventually(t, "the follower to refuse a message", func() bool { return refused() > before })
		if _, err := away.groups()[0].stores.Log.LastIndex(); err != nil || away.Status(0).Last >= index {
			t.Errorf("the follower's log ends at %d (error %v), want an end before the damaged entry %d", away.Status(0).Last, err, index)
		}
		c.net.damage("")
		redistest.Eventually(t, "the follower to apply all entries", func() bool { return away.Status(0).Applied >= last })
		c.checkEqual()
		if got := away.fatalErrors(); len(got) > 0 {
			t.Errorf("the follower reported fatal errors: %v", got)
		}
	})
}

// TestDamagedSnapshotIsReplaced: the leader's newest snapshot is damaged on disk while the leader runs. A follower needs a
// snapshot. The leader must take and send a new one.
func TestDamagedSnapshotIsReplaced(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, func(o *Options) { avoidElections(o); o.SnapshotBytes = 1 << 50 })
		f := c.followers()[0]
		c.requireSnapshot(f)
		leader := c.leader(f)
		leader.put("last=1")
		list, err := leader.groups()[0].stores.Snapshots.List()
		if err != nil || len(list) == 0 {
			t.Fatal(list, err)
		}
		storagetest.Change(t, filepath.Join(leader.options.Dir, "group-0", snapshots.Dir, list[0].ID, "state.bin"),
			func(b []byte) []byte { return storagetest.Flip(len(b) / 2)(b) })
		c.net.heal(f.Addr())
		redistest.Eventually(t, "the follower to apply the last write", func() bool { return f.machine.get("last") == "1" })
		c.checkEqual()
		for _, n := range c.nodes {
			if got := n.fatalErrors(); len(got) > 0 {
				t.Errorf("a node reported fatal errors: %v", got)
			}
		}
	})
}

// TestOnlySnapshotDamaged: a node's only snapshot is damaged, but its log still has every entry. The node must start from the
// log, in a cluster of one and of three nodes, and must be able to take a new snapshot.
func TestOnlySnapshotDamaged(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		for _, nodes := range []int{1, 3} {
			c := newTestCluster(t, nodes, nil)
			n := c.leader()
			n.put("a=1")
			if err := n.TakeSnapshot(testContext(t), 0); err != nil {
				t.Fatal(err)
			}
			n.put("b=2")
			n.kill()
			files, err := filepath.Glob(filepath.Join(n.options.Dir, "group-0", snapshots.Dir, "*", "state.bin"))
			if err != nil || len(files) != 1 {
				t.Fatal(files, err)
			}
			storagetest.Change(t, files[0], func(b []byte) []byte { return storagetest.Flip(len(b) / 2)(b) })
			c.restart(n, nil)
			redistest.Eventually(t, "the node to have both values", func() bool {
				return n.machine.get("a") == "1" && n.machine.get("b") == "2"
			})
			if err := n.TakeSnapshot(testContext(t), 0); err != nil {
				t.Error(err)
			}
			c.checkEqual()
		}
	})
}

// TestMachineStopsAtDamage is TestOnlySnapshotDamaged with a Machine that meets the damage before the end of the snapshot, where the checksum
// is compared.
func TestMachineStopsAtDamage(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		n.put("a=1")
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Fatal(err)
		}
		n.kill()
		files, err := filepath.Glob(filepath.Join(n.options.Dir, "group-0", snapshots.Dir, "*", "state.bin"))
		if err != nil || len(files) != 1 {
			t.Fatal(files, err)
		}
		storagetest.Change(t, files[0], storagetest.Flip(0))
		machine := newTestMachine()
		machine.failsEarly = true
		c.restart(n, func(o *Options) { o.Machine = machine })
		redistest.Eventually(t, "the node to apply its log", func() bool { return machine.get("a") == "1" })
	})
}

// TestUnreadableSector: the only node of a cluster has lost a sector in the middle of its log. The node must refuse to start. If
// it started with the entries before the gap, it would overwrite those after it.
func TestUnreadableSector(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		for range 50 {
			n.put("key=" + strings.Repeat("x", 100))
		}
		n.kill()
		files, err := filepath.Glob(filepath.Join(n.options.Dir, "group-0", "log", "*.wal"))
		if err != nil || len(files) != 1 {
			t.Fatal(files, err)
		}
		storagetest.Change(t, files[0], storagetest.Zero(4096, 4608))
		o := n.options
		o.Machine = nil
		again, err := openTestNode(t, c.net, o)
		if err == nil {
			t.Error("the node started although its log has a gap")
			_ = again.stop()
		} else if !strings.Contains(err.Error(), "others follow") {
			t.Errorf("the node refused to start with %v, want an error that mentions the entries after the gap", err)
		}
	})
}
