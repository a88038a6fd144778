package cluster

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// TestAbort: an aborted leader must end at once, and must not hand its leadership over.
func TestAbort(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		old := c.leaderWithLease()
		old.put("a=1")
		began := time.Now()
		old.Abort()
		old.Abort()
		check(t, old.Close(testContext(t)))
		if took := time.Since(began); took > 10*time.Millisecond {
			t.Errorf("the node has ended after %v", took)
		}
		c.leader(old)
		if time.Since(began) < heartbeatDefault/2 {
			t.Error("another node leads before it can have missed the leader")
		}
		c.restart(old, nil)
		c.checkEqual()
	})
}

// TestAbortWithUnappliedEntries: Raft may drop committed entries at its shutdown. Nobody must wait for them forever.
func TestAbortWithUnappliedEntries(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		g := n.groups()[0]
		n.machine.applying.Lock()
		var waiting sync.WaitGroup
		for range 30 { // before each, Raft chooses at random between the entry and the shutdown
			future := (&proposalGroup{state: g.state}).Apply(entry.Append(nil, entry.Head{}, nil), 0)
			waiting.Go(func() { _ = future.Error() })
			synctest.Wait()
		}
		time.AfterFunc(time.Second, n.machine.applying.Unlock)
		n.Abort()
		waiting.Wait()
	})
}

// TestLockedUntilWritesEnd: the directory must stay locked while a write to the log hangs.
func TestLockedUntilWritesEnd(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 1, nil)
		n := c.leader()
		disks[n].Hang()
		_, _ = n.Propose(testContext(t), 0, [][]byte{[]byte("a=1")}, nil)
		go n.Abort()
		time.Sleep(time.Minute)
		if _, err := openTestNode(t, nil, n.options); !errors.Is(err, datadir.ErrInUse) {
			t.Errorf("opening the directory: %v, want that it is in use", err)
		}
		disks[n].GoOn()
		n.Abort()
		c.restart(n, nil)
		c.put("a=2")
	})
}

// TestAbortEndsExport: Abort must cut the writer of BetweenSnapshots short, and wait for it.
func TestAbortEndsExport(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		var ended atomic.Bool
		export := func(paced func(io.Writer) io.Writer) (err error) {
			for w := paced(io.Discard); err == nil; time.Sleep(time.Second) {
				_, err = w.Write([]byte("data"))
			}
			ended.Store(true)
			return nil
		}
		go func() { _ = n.BetweenSnapshots(t.Context(), 0, export) }()
		synctest.Wait()
		n.Abort()
		if !ended.Load() {
			t.Error("Abort has returned during the export")
		}
		if n.BetweenSnapshots(t.Context(), 0, export) == nil {
			t.Error("an export has begun after Abort")
		}
	})
}

// TestOpenAfterFailedLog: a start that cannot create its log must leave none of the log's files open or locked.
func TestOpenAfterFailedLog(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		o, files := testOptions(t), &storagetest.Files{}
		files.FailCreates.Store(1)
		o.wrapFiles = func(disk types.VFS) types.VFS { files.VFS = disk; return files }
		if _, err := openTestNode(t, nil, o); !errors.Is(err, syscall.EIO) {
			t.Fatalf("the first start: %v, want the error of the disk", err)
		}
		n, err := openTestNode(t, nil, o)
		check(t, err)
		n.kill()
	})
}
