package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func TestSingleNode(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) {
			o.InitialItems = func() [][]byte { return [][]byte{[]byte("first=1")} }
			o.NodeItem = func(id, client string) []byte { return []byte("node=" + client) }
		})
		n := c.leader()
		sink := &testSink{}
		index, err := n.Propose(testContext(t), 0, [][]byte{[]byte("a=1"), []byte("b=2"), []byte("c=3")}, []any{nil, sink})
		if err != nil {
			t.Fatal(err)
		}
		if got := sink.applied(); len(got) != 1 || got[0] != "b=2" {
			t.Errorf("the sink received %v, want only b=2", got)
		}
		if err := n.WaitLinearizable(testContext(t), 0, true); err != nil {
			t.Error(err)
		}
		if err := n.WaitFresh(testContext(t), 0, time.Millisecond); err != nil {
			t.Error(err)
		}
		want := []string{"first=1", "node=client-0:6379", "a=1", "b=2", "c=3"}
		checkHistory(t, n, want)

		// After a restart, the node restores the same state from its log. It must not propose the initial items again.
		n.kill()
		c.restart(n, nil)
		c.leader()
		if err := n.WaitApplied(testContext(t), 0, index+1); err != nil {
			t.Fatal(err)
		}
		checkHistory(t, n, want)
		s := n.Status(0)
		if s.Role != "leader" || !s.Voter || s.LeaderID != n.ID() || s.Applied < index || s.Applied > s.Last {
			t.Errorf("the status is %+v, want a leader that has applied all entries", s)
		}
	})
}

func checkHistory(t testing.TB, n *testNode, want []string) {
	t.Helper()
	var got []string
	for _, e := range n.machine.history() {
		got = append(got, e.Item)
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		t.Errorf("the history is %v, want %v", got, want)
	}
}

func TestBoltLog(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) { o.LogStore = storage.BoltDB })
		n := c.leader()
		n.put("a=1")
		n.kill()
		c.restart(n, nil)
		c.leader()
		if got := n.machine.get("a"); got != "1" {
			t.Errorf("a = %q after the restart, want 1", got)
		}
	})
}

func TestTicks(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		n.put("a=1")
		before := n.Status(0).Applied
		n.machine.setDue(n.machine.Clock() + 30)
		n.put("b=1") // the proposer calls Due after every entry
		redistest.Eventually(t, "a tick", func() bool { return n.machine.Due() == 0 })
		if after := n.Status(0).Applied; after > before+3 {
			t.Errorf("the log has grown by %d entries for one tick, want at most 3", after-before)
		}
		if e := n.ClockLag(0); e < 0 || e > testWait.Milliseconds() {
			t.Errorf("Elapsed returned %d ms, want less than the duration of the test", e)
		}
	})
}

func TestTooLarge(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) { o.MaxItemBytes = 1 << 20 })
		n := c.leader()
		var large interface{ TooLarge() bool }
		_, err := n.Propose(testContext(t), 0, [][]byte{make([]byte, 1<<20+1)}, nil)
		if !errors.As(err, &large) || !large.TooLarge() {
			t.Errorf("proposing an item that is too large: %v", err)
		}
		if _, err := n.Propose(testContext(t), 0, [][]byte{append([]byte("k="), make([]byte, 1<<20-2)...)}, nil); err != nil {
			t.Errorf("proposing an item of exactly the largest size: %v", err)
		}
	})
}

func TestPanicStopsTheNode(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		sink := &testSink{}
		_, err := n.Propose(testContext(t), 0, [][]byte{[]byte("!boom")}, []any{sink})
		var un interface{ Unknown() bool }
		if !errors.As(err, &un) || !un.Unknown() {
			t.Errorf("the proposal that made the machine panic: %v, want an unknown outcome", err)
		}
		redistest.Eventually(t, "the node to report a fatal error", func() bool { return len(n.fatalErrors()) > 0 })
		if got := n.fatalErrors(); len(got) != 1 || !strings.Contains(got[0].Error(), "entry ") || !strings.Contains(got[0].Error(), "boom") {
			t.Errorf("fatal errors: %v, want one with the entry and the panic's text", got)
		}
		applied, _ := n.machine.Applied()
		_, _ = n.Propose(testContext(t), 0, [][]byte{[]byte("after=1")}, nil)
		if again, _ := n.machine.Applied(); again != applied || n.machine.get("after") != "" {
			t.Error("the node applied an entry after the panic")
		}
	})
}

func TestDamagedEntryStopsTheNode(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		index := n.put("a=1")
		n.put("b=2")
		n.kill()
		rewrite(t, n, index, func(data []byte) { data[len(data)-entry.ChecksumSize-1] ^= 1 })
		found, err := storage.FindDamage(filepath.Join(n.options.Dir, "group-0"), testStorageOptions())
		if found == nil || !strings.Contains(found.Error(), entry.ErrChecksum.Error()) {
			t.Errorf("FindDamage returned %v, %v, want a checksum error", found, err)
		}
		o := n.options
		o.Machine = nil
		again, err := openTestNode(t, c.net, o)
		if err != nil {
			return // the node has found the damage and does not start
		}
		defer func() { _ = again.stop() }()
		redistest.Eventually(t, "the node to report a fatal error", func() bool { return len(again.fatalErrors()) > 0 })
		if got := again.machine.get("b"); got != "" {
			t.Error("the entry after the damaged one was applied")
		}
	})
}

func testStorageOptions() storage.Options {
	return storage.Options{Kind: storage.WAL, Log: testLog(), Fatal: func(error) {}}
}

// rewrite changes the data of an entry in the log of a stopped node.
func rewrite(t testing.TB, n *testNode, index uint64, change func([]byte)) {
	t.Helper()
	s, err := storage.OpenLog(filepath.Join(n.options.Dir, "group-0"), testStorageOptions())
	if err != nil {
		t.Fatal(err)
	}
	last, err := s.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	var logs []*raft.Log
	for i := index; i <= last; i++ {
		l := &raft.Log{}
		if err := s.GetLog(i, l); err != nil {
			t.Fatal(err)
		}
		logs = append(logs, l)
	}
	change(logs[0].Data)
	if err := s.DeleteRange(index, last); err != nil {
		t.Fatal(err)
	}
	if err := s.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestSnapshotAndRestart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) { o.SnapshotEntries = 50 })
		n := c.leader()
		for i := range 120 {
			n.put(fmt.Sprintf("k%d=%d", i, i))
		}
		redistest.Eventually(t, "a snapshot", func() bool { return n.Status(0).Snapshot > 50 })
		history := len(n.machine.history())
		n.kill()
		c.restart(n, nil)
		c.leader()
		if got := len(n.machine.history()); got != history {
			t.Errorf("the history has %d events after the restart, want %d", got, history)
		}
		// Nothing was applied since the start, so the node first proposes an empty entry.
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Error(err)
		}
	})
}

// TestSnapshotStatus: Status describes the last snapshot, whether the node took it by itself or on request. It also reports
// failures. After a restart, it describes the snapshot on disk.
// It runs in real time, because a snapshot has the time of its file.
func TestSnapshotStatus(test *testing.T) {
	t := simtest.RealTime(test)
	c := newTestCluster(t, 1, func(o *Options) { o.SnapshotEntries = 50 })
	n := c.leader()
	if s := n.Status(0); !s.SnapshotAt.IsZero() || s.Snapshots != 0 || s.SnapshotTook != -1 || s.SnapshotFailed || !s.SnapshotBegan.IsZero() {
		t.Errorf("the status before the first snapshot: %+v", s)
	}
	began := time.Now()
	time.Sleep(storagetest.FileTimeStep)
	for i := range 60 {
		n.put(fmt.Sprintf("k%d=%d", i, i))
	}
	redistest.Eventually(t, "an automatic snapshot", func() bool {
		return n.Status(0).Snapshots == 1 && n.Status(0).SnapshotBegan.IsZero()
	})
	s := n.Status(0)
	if s.SnapshotFailed || s.SnapshotTook < 0 || s.SnapshotAt.Before(began) || s.SnapshotBytes == 0 || n.LogBytes(0) == 0 {
		t.Errorf("the status after an automatic snapshot: %+v, with %d bytes of log", s, n.LogBytes(0))
	}
	n.machine.setFailSnapshots(true)
	if err := n.TakeSnapshot(testContext(t), 0); err == nil {
		t.Error("Snapshot returned no error although the machine refuses snapshots")
	}
	if got := n.Status(0); !got.SnapshotFailed || got.SnapshotFailures != 1 || got.Snapshots != 1 ||
		!got.SnapshotAt.Equal(s.SnapshotAt) || !got.SnapshotBegan.IsZero() {
		t.Errorf("the status after a failed snapshot: %+v", got)
	}
	n.machine.setFailSnapshots(false)
	n.put("a=1")
	time.Sleep(storagetest.FileTimeStep)
	if err := n.TakeSnapshot(testContext(t), 0); err != nil {
		t.Error(err)
	}
	last := n.Status(0)
	if last.SnapshotFailed || last.SnapshotFailures != 0 || last.Snapshots != 2 || !last.SnapshotAt.After(s.SnapshotAt) {
		t.Errorf("the status after the second snapshot: %+v", last)
	}
	n.kill()
	c.restart(n, nil)
	if got := n.Status(0); got.Snapshots != 0 || got.SnapshotTook != -1 || last.SnapshotAt.Sub(got.SnapshotAt).Abs() > time.Second ||
		got.Snapshot != last.Snapshot || got.SnapshotBytes != last.SnapshotBytes {
		t.Errorf("the status after a restart is %+v, before it was %+v", got, last)
	}
}

func TestAbandonedProposal(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		n := c.leader()
		for _, f := range c.followers() {
			c.net.cut(f.Addr())
		}
		sink := &testSink{}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		defer cancel()
		_, err := n.Propose(ctx, 0, [][]byte{[]byte("a=1")}, []any{sink})
		var un interface{ Unknown() bool }
		if !errors.As(err, &un) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the abandoned proposal returned %v, want an unknown outcome caused by the deadline", err)
		}
		for _, f := range c.nodes {
			c.net.heal(f.Addr())
		}
		c.put("b=1")
		if got := sink.applied(); len(got) != 0 {
			t.Errorf("the machine used the sink of an abandoned proposal for %v", got)
		}
	})
}

// TestLargestItem: an item of the largest configurable size must be applied, and read back from the log after a restart. An item
// of 64 MiB must be refused, because the write-ahead log could write it but not read it.
func TestLargestItem(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		if testing.Short() {
			t.Skip("skipped with -short: writes 49 MB")
		}
		c := newTestCluster(t, 1, func(o *Options) { o.MaxItemBytes = itemLimitMax })
		n := c.leader()
		last := n.Status(0).Last
		var large interface{ TooLarge() bool }
		if _, err := n.Propose(testContext(t), 0, [][]byte{make([]byte, 64<<20)}, nil); !errors.As(err, &large) {
			t.Errorf("proposing 64 MiB: %v, want an error that the item is too large", err)
		}
		if got := n.Status(0).Last; got != last {
			t.Errorf("the refused item has changed the end of the log to %d", got)
		}
		n.machine.disableHistory()
		value := strings.Repeat("x", itemLimitMax-2)
		n.put("k=" + value)
		n.kill()
		c.restart(n, nil)
		c.leader()
		if got := n.machine.get("k"); got != value {
			t.Errorf("read back a value of %d bytes that is not the one written", len(got))
		}
		if len(n.fatalErrors()) > 0 {
			t.Error(n.fatalErrors())
		}
	})
}
