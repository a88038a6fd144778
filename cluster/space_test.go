package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestLogBounded: the log must stay within its limit, with either store, and with small and large entries.
func TestLogBounded(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const limit = 8 << 20
		for _, store := range []string{storage.WAL, storage.BoltDB} {
			for _, size := range []int{1 << 20, 64 << 10} {
				lines := &lineCounter{wanted: "compacting logs"}
				c := newTestCluster(t, 1, func(o *Options) { o.MaxLogBytes, o.LogStore, o.Log = limit, store, lines.logger() })
				n, item := c.leader(), "key="+strings.Repeat("x", size)
				n.machine.disableHistory()
				for range shortOrLong(2, 3) * limit / size {
					n.put(item)
				}
				g := n.groups()[0]
				redistest.Eventually(t, "the log to be compacted", func() bool {
					if errs := n.fatalErrors(); len(errs) > 0 {
						t.Fatalf("the node has ended: %v", errs)
					}
					var held int64
					var l raft.Log
					first, _ := g.stores.Log.FirstIndex()
					last, _ := g.stores.Log.LastIndex()
					for i := first; i <= last && g.stores.Log.GetLog(i, &l) == nil; i++ {
						held += int64(len(l.Data))
					}
					return held <= limit && (store == storage.BoltDB || n.LogBytes(0) <= limit+limit/8)
				})
				if lines.count.Load() == 0 {
					t.Error("the compaction did not log the line for which cmd/faults waits")
				}
				c.close()
			}
		}
	})
}

// TestLogCompactedAtStart: a node that starts with little free space must compact a log that is too long.
func TestLogCompactedAtStart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) {
			o.SnapshotBytes = 1 << 50
			o.Disk = withSpace((&testVolume{total: 32 << 20, free: 1 << 40}).stat)
		})
		n := c.leader()
		item := "key=" + strings.Repeat("x", 1<<20)
		for range 30 {
			n.put(item)
		}
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Fatal(err)
		}
		if first := n.Status(0).First; first > 2 {
			t.Fatalf("the log already begins at %d, want an uncompacted log", first)
		}
		n.kill()
		c.restart(n, func(o *Options) { o.Disk = withSpace((&testVolume{total: 32 << 20, free: 4 << 20}).stat) })
		redistest.Eventually(t, "the log to be compacted", func() bool { return n.Status(0).First > 20 })
	})
}

// testVolume is a file system whose free space the test sets.
type testVolume struct {
	total, free int64
	now         atomic.Int64 // the free space; 0 means the field free
	statCalls   atomic.Int64 // how often stat was called
}

func (v *testVolume) stat(string) (free, total int64, err error) {
	v.statCalls.Add(1)
	if now := v.now.Load(); now != 0 {
		return now, v.total, nil
	}
	return v.free, v.total, nil
}

// spaceFS is the system's file system, except for its size.
type spaceFS struct {
	fileutil.Disk
	space func(dir string) (free, total int64, err error)
}

func (s spaceFS) Space(dir string) (free, total int64, err error) { return s.space(dir) }

// withSpace returns a disk whose size a function reports.
func withSpace(space func(dir string) (free, total int64, err error)) fileutil.Disk {
	return fileutil.NewDisk(spaceFS{space: space})
}

// newSmallDiskCluster starts a cluster of n nodes with disks of 32 MiB. It returns the disk of each node, whose free space the
// test can then set.
func newSmallDiskCluster(t *simtest.T, n int) (*testCluster, map[*testNode]*testVolume) {
	var volumes []*testVolume
	c := newTestCluster(t, n, func(o *Options) {
		avoidElections(o)
		v := &testVolume{total: 32 << 20, free: 1 << 40}
		volumes = append(volumes, v)
		o.Disk = withSpace(v.stat)
	})
	of := map[*testNode]*testVolume{}
	for i, node := range c.nodes {
		of[node] = volumes[i]
	}
	return c, of
}

// TestShortDisks: writes must be accepted while a majority of the disks has space. Otherwise they must be refused until there is
// space again, except small proposals that do not need space.
func TestShortDisks(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newSmallDiskCluster(t, 3)
		leader, f := c.leader(), c.followers()
		large := "large=" + strings.Repeat("x", 2*diskspace.SmallProposal)
		const full = 3 << 19 // one and a half segments of the log
		disks[f[0]].now.Store(full)
		redistest.Eventually(t, "the leader to know that the first follower's disk is short", func() bool {
			return slices.Equal(leader.Disk(0).Short, []string{f[0].ID()})
		})
		leader.put(large)
		if leader.DisksFull(0) {
			t.Error("writes are refused although only one of three disks is short")
		}

		disks[f[1]].now.Store(full)
		redistest.Eventually(t, "writes to be refused", func() bool { return leader.DisksFull(0) })
		leader.put("small=1")
		_, err := leader.Propose(testContext(t), 0, [][]byte{[]byte(large)}, nil)
		var disksFull interface{ DisksFull() bool }
		if !errors.As(err, &disksFull) || !disksFull.DisksFull() {
			t.Errorf("a large write on short disks: %v, want an error with DisksFull", err)
		}
		if short := leader.Disk(0).Short; len(short) != 2 || !slices.Contains(short, f[0].ID()) || !slices.Contains(short, f[1].ID()) {
			t.Errorf("the leader reports the short disks %v, want those of both followers", short)
		}
		if f[0].DisksFull(0) || !slices.Equal(f[0].Disk(0).Short, []string{f[0].ID()}) {
			t.Errorf("the follower reports %+v, want only its own disk as short", f[0].Disk(0))
		}

		disks[f[0]].now.Store(0)
		redistest.Eventually(t, "writes to be accepted again", func() bool { return !leader.DisksFull(0) })
		leader.put(large)
	})
}

// realVolume returns a function for withSpace. It simulates a file system of the given size that contains only the
// node's directory.
func realVolume(total int64) func(dir string) (free, _ int64, err error) {
	return func(dir string) (int64, int64, error) {
		free := total
		err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return nil // the file was removed in the meantime
			}
			if info, err := e.Info(); err == nil {
				free -= info.Size()
			}
			return nil
		})
		return free, total, err
	}
}

// TestFastWriter: small values are written as fast as possible until writes are refused. There must still be space for a snapshot
// then. After most values are deleted, writes must be accepted again.
func TestFastWriter(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		m := newTestMachine()
		m.disableHistory()
		c := newTestCluster(t, 1, func(o *Options) {
			o.Machine, o.Disk = m, withSpace(realVolume(32<<20))
			o.DataBytes = func() (bytes int64) {
				m.mu.Lock()
				defer m.mu.Unlock()
				for key, value := range m.state.Values {
					bytes += int64(len(key) + len(value) + 8)
				}
				return bytes
			}
			o.NeedsSpace = func(item []byte) bool { return !bytes.HasSuffix(item, []byte("=")) }
		})
		n, value := c.leader(), strings.Repeat("x", 10000)
		var written atomic.Int64
		var writers sync.WaitGroup
		for range 4 {
			writers.Go(func() {
				for {
					item := fmt.Sprintf("%d=%s", written.Add(1), value)
					if _, err := n.Propose(testContext(t), 0, [][]byte{[]byte(item)}, nil); err != nil {
						if !errors.Is(err, proposal.ErrDisksFull) {
							t.Error(err)
						}
						return
					}
				}
			})
		}
		writers.Wait()
		t.Logf("writes of %d MB were accepted", written.Load()*int64(len(value))>>20)
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Errorf("a snapshot while writes are refused: %v", err)
		}
		for key := range written.Load() / 2 {
			n.put(fmt.Sprintf("%d=", key))
		}
		redistest.Eventually(t, "writes to be accepted again", func() bool { return !n.DisksFull(0) })
		n.put("last=" + value)
	})
}

// TestSmallDisk: a node starts on a disk that is too small for its data. It must log this once, and refuse writes.
func TestSmallDisk(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		n.put("key=" + strings.Repeat("x", 4<<20))
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Fatal(err)
		}
		n.kill()
		lines := &lineCounter{wanted: "the disk is too small"}
		c.restart(n, func(o *Options) {
			o.Log, o.Disk = lines.logger(), withSpace((&testVolume{total: 8 << 20, free: 1 << 20}).stat)
		})
		redistest.Eventually(t, "the message that the disk is too small", func() bool { return lines.count.Load() == 1 })
		redistest.Eventually(t, "writes to be refused", func() bool { return n.DisksFull(0) })
	})
}

// TestShortLeaderRequestsStatus: when a leader's disk is short, the other disks may have filled up at the same time. So the
// leader must request the status of the others with each measurement of its own disk. With older reports it would still accept
// writes.
func TestShortLeaderRequestsStatus(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newSmallDiskCluster(t, 3)
		leader, follower := c.leader(), c.followers()[0]
		space := leader.groups()[0].space
		disks[leader].now.Store(1 << 19)
		before, began := disks[follower].statCalls.Load(), time.Now()
		for range 100 {
			space.Notify()
			time.Sleep(5 * time.Millisecond)
		}
		// Without these requests, the follower's disk is measured twice a second: once for the leader, and once for the follower
		// itself.
		if statCalls := disks[follower].statCalls.Load() - before; statCalls < 20+3*int64(time.Since(began)/time.Second) {
			t.Errorf("the follower's disk was measured only %d times, so the leader did not request it each time", statCalls)
		}
	})
}

// TestShortLeader: a leader must transfer its leadership if only its own disk is short.
func TestShortLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newSmallDiskCluster(t, 3)
		old := c.leader()
		disks[old].now.Store(3 << 19)
		redistest.Eventually(t, "another leader", func() bool {
			for _, n := range c.nodes {
				if n != old && n.Status(0).Ready {
					return true
				}
			}
			return false
		})
		c.leader(old).put("a=" + strings.Repeat("x", 2*diskspace.SmallProposal))
	})
}

// TestEarlySnapshot: when space is short, the node must take a snapshot long before the log has snapshot-bytes, and then remove
// the older snapshot.
func TestEarlySnapshot(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newSmallDiskCluster(t, 1)
		n := c.leader()
		n.machine.disableHistory() // with a history, each write would make the snapshot larger
		disks[n].now.Store(16 << 20)
		for range 20 {
			n.put("key=" + strings.Repeat("x", 1<<20))
		}
		redistest.Eventually(t, "at least two snapshots", func() bool { return n.Status(0).Snapshots > 1 })
		redistest.Eventually(t, "the older snapshots to be removed", func() bool { return len(snapshotFiles(t, n)) == 1 })
	})
}

// TestPartialSnapshot: a snapshot is being written, and little of it is left to write. The node must not conclude from this that
// the next snapshot would be small, and take it at once.
func TestPartialSnapshot(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newSmallDiskCluster(t, 1)
		n := c.leader()
		n.put("key=" + strings.Repeat("x", 4<<20))
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Fatal(err)
		}
		n.put("small=1")
		g := n.groups()[0]
		defer g.writeSnapshot(t, g.stores.Snapshots.Newest().Size)()
		disks[n].now.Store(4 << 20)
		g.space.Measure()
		if g.space.SnapshotWouldFreeSpace() {
			t.Error("the node wants another snapshot while one is being written")
		}
	})
}

// writeSnapshot begins a snapshot, and writes the given number of bytes to it. cancel removes the snapshot.
func (g *group) writeSnapshot(t testing.TB, bytes int64) (cancel func()) {
	t.Helper()
	sink, err := g.stores.Snapshots.Create(1, math.MaxInt64, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = sink.Write(make([]byte, bytes)) // the write fails if there is not enough space
	return func() { _ = sink.Cancel() }
}

// snapshotFiles returns the names of the files in the directory of snapshots.
func snapshotFiles(t testing.TB, n *testNode) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(n.options.Dir, "group-0", snapshots.Dir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestFailedSnapshotLeavesNothing: a snapshot that fails must leave neither files nor open file descriptors.
func TestFailedSnapshotLeavesNothing(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newSmallDiskCluster(t, 1)
		n := c.leader()
		n.put("key=" + strings.Repeat("x", 2<<20))
		disks[n].now.Store(1) // not enough for a snapshot, nor for the log
		if err := n.TakeSnapshot(testContext(t), 0); err == nil || !strings.Contains(err.Error(), snapshots.ErrNoSpace.Error()) {
			t.Errorf("a snapshot without free space: %v, want ErrNoSpace", err)
		}
		// The node may also be in the middle of a snapshot of its own, which fails as well.
		redistest.Eventually(t, "the files of the failed snapshots to be removed", func() bool { return len(snapshotFiles(t, n)) == 0 })
		own := filepath.Join(n.options.Dir, "group-0", snapshots.Dir) // other tests of this process have temporary files too
		redistest.Eventually(t, "the temporary files to be closed", func() bool { return len(openFiles(t, own)) == 0 })
		disks[n].now.Store(0)
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Errorf("a snapshot after space was freed: %v", err)
		}
	})
}

// TestSnapshotMakesRoom: a snapshot that fits completely may use the space that is reserved for the next segment of the log,
// because the log can only be truncated after a snapshot. A snapshot that turns out larger than expected must leave that space
// free.
func TestSnapshotMakesRoom(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newSmallDiskCluster(t, 1)
		n := c.leader()
		n.machine.disableHistory() // with a history, the snapshot would contain each value twice
		n.put("key=" + strings.Repeat("x", 300<<10))
		g := n.groups()[0]
		segment, expected := g.space.SegmentBytes(), g.snapshotter.ExpectedSize()
		for _, test := range []struct {
			free, written int64
			want          bool
		}{
			{segment + 1, 0, true},
			{expected + compaction.MinFree + 1, 0, true},
			{expected + compaction.MinFree, 0, false},
			{expected/2 + compaction.MinFree + 1, expected - expected/2, true},
			{segment, expected, false},
			{segment + 1, expected, true},
		} {
			disks[n].now.Store(test.free)
			cancel := g.writeSnapshot(t, test.written)
			if got := g.space.AllowsSnapshot(); got != test.want {
				t.Errorf("allowsSnapshot with %d bytes free, %d of %d expected bytes written, and segments of %d bytes: %v, want %v",
					test.free, test.written, expected, segment, got, test.want)
			}
			cancel()
		}
		disks[n].now.Store(expected + compaction.MinFree + 1)
		if err := n.TakeSnapshot(testContext(t), 0); err != nil {
			t.Error(err)
		}
	})
}

// openFiles returns the paths of the files that this process has open and that contain the given word.
func openFiles(t testing.TB, word string) []string {
	t.Helper()
	fds, err := filepath.Glob("/proc/self/fd/*")
	if err != nil {
		t.Fatal(err)
	}
	var open []string
	for _, fd := range fds {
		if path, err := os.Readlink(fd); err == nil && strings.Contains(path, word) {
			open = append(open, path)
		}
	}
	return open
}

// TestUnknownDiskSize: some file systems, like ramfs, do not report their size. Writes must be accepted there.
func TestUnknownDiskSize(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) {
			o.Disk = withSpace(func(string) (free, total int64, err error) { return 0, 0, nil })
			o.NeedsSpace = func([]byte) bool { return true }
		})
		if _, err := c.leader().Propose(testContext(t), 0, [][]byte{[]byte("a=1")}, nil); err != nil {
			t.Error(err)
		}
	})
}
