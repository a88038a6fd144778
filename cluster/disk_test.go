package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// newDiskCluster starts a cluster of n nodes whose disks the test controls. It returns the disk of each node.
func newDiskCluster(t *simtest.T, n int, tune func(*Options)) (*testCluster, map[*testNode]*storagetest.Disk) {
	var disks []*storagetest.Disk
	c := newTestCluster(t, n, func(o *Options) {
		if tune != nil {
			tune(o)
		}
		d := &storagetest.Disk{}
		disks = append(disks, d)
		o.wrapLog = func(l storage.Backend) storage.Backend {
			d.Backend = l
			return d
		}
	})
	t.Cleanup(func() { // a node whose disk hangs cannot be stopped
		for _, d := range disks {
			d.GoOn()
		}
	})
	of := map[*testNode]*storagetest.Disk{}
	for i, node := range c.nodes {
		of[node] = disks[i]
	}
	return c, of
}

// TestStopAwaitsChange: a leader stops during a change of the membership. It must let the change end, because Raft may never answer for it
// after the stop. It must begin no further change.
func TestStopAwaitsChange(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 3, func(o *Options) { o.HeartbeatTimeout = 2 * longHeartbeatTimeout })
		leader, f := c.leader(), c.followers()
		f[0].awaitPut(leader, "a=1")
		disks[f[0]].Hang()
		g, result := leader.groups()[0], make(chan error, 1)
		go func() { result <- leader.Demote(testContext(t), 0, f[1].ID()) }()
		redistest.Eventually(t, "the change to begin", func() bool { return len(g.members.Voters()) == 2 })
		time.AfterFunc(50*time.Millisecond, disks[f[0]].GoOn)
		leader.dead = true
		check(t, leader.stop())
		check(t, <-result)
		err := g.changes.Change(testContext(t), func() raft.Future {
			t.Fatal("a change has begun after the stop")
			return nil
		})
		if !protocol.IsNotLeader(err) {
			t.Errorf("a change after the stop returned %v", err)
		}
	})
}

// TestSlowFollowerDoesNotDeposeTheLeader: a follower's main loop hangs in a disk write. The follower must still answer
// heartbeats, or the leader would lose its majority. A leader that was idle must begin to send them in time.
func TestSlowFollowerDoesNotDeposeTheLeader(t *testing.T) {
	t.Parallel()
	t.Run("busy", func(t *testing.T) {
		simtest.Run(t, func(t *simtest.T) { testSlowFollower(t, 0) })
	})
	t.Run("idle", func(t *testing.T) {
		simtest.Run(t, func(t *simtest.T) { testSlowFollower(t, 1500*time.Millisecond) })
	})
}

func testSlowFollower(t *simtest.T, idleFor time.Duration) {
	const timeout = 2 * longHeartbeatTimeout // an idle leader's heartbeats leave only a quarter of it for delays
	c, disks := newDiskCluster(t, 3, func(o *Options) { o.HeartbeatTimeout = timeout })
	leader, f := c.leader(), c.followers()
	time.Sleep(idleFor)
	c.net.cut(f[0].Addr())
	slow := disks[f[1]]
	slow.Hang()
	done := make(chan struct{})
	go func() {
		defer close(done)
		leader.put("a=1")
	}()
	term := leader.Status(0).Term
	hanging := f[1].groups()[0].stores.Log
	redistest.Eventually(t, "a write to hang for several heartbeat timeouts", func() bool {
		return hanging.Hanging() > 3*timeout
	})
	if s := leader.Status(0); s.Role != "leader" || s.Term != term {
		t.Errorf("the leader is now a %s in term %d, want leader in term %d", s.Role, s.Term, term)
	}
	slow.GoOn()
	<-done
	if got := leader.Status(0).Term; got != term {
		t.Errorf("the term is %d after the write, want %d", got, term)
	}
}

// TestTransferToSlowFollower: a follower acknowledges the last entry more than a second after it was sent. A transfer of the leadership
// that has waited for this must succeed then. It would not if the leader had become idle meanwhile.
func TestTransferToSlowFollower(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 3, func(o *Options) { avoidElections(o); o.ElectionTimeout = 5 * time.Second })
		leader, f := c.leader(), c.followers()[0]
		time.Sleep(2 * longHeartbeatTimeout) // a new cluster writes some entries by itself
		disks[f].Hang()
		leader.put("a=1")
		time.Sleep(1300 * time.Millisecond)
		time.AfterFunc(100*time.Millisecond, disks[f].GoOn)
		if err := leader.TransferLeadership(testContext(t), 0, f.ID()); err != nil {
			t.Error(err)
		}
	})
}

func TestBrokenDiskIsFatal(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 3, nil)
		leader := c.leader()
		disks[leader].Broken.Store(true)
		_, err := leader.Propose(testContext(t), 0, [][]byte{[]byte("a=1")}, nil)
		if err == nil {
			t.Error("the write succeeded although the leader's disk is broken")
		}
		redistest.Eventually(t, "the leader to report a fatal error", func() bool { return len(leader.fatalErrors()) > 0 })
		if got := leader.fatalErrors()[0].Error(); !strings.Contains(got, "writing entry") || !strings.Contains(got, "input/output error") {
			t.Errorf("fatal error %q, want the failed write and its cause", got)
		}
	})
}

// TestStuckWrite: the disk of a leader stops responding. The leader must give up its lease and report a fatal error, so that its
// process ends and another node can lead.
func TestStuckWrite(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 3, func(o *Options) { o.diskTimeout = 4 * heartbeatDefault })
		old := c.leaderWithLease()
		old.put("a=1")
		disks[old].Hang()
		outcome := make(chan error, 1)
		go func() {
			_, err := old.Propose(testContext(t), 0, [][]byte{[]byte("a=2")}, nil)
			outcome <- err
		}()
		redistest.Eventually(t, "the leader to report a fatal error", func() bool { return len(old.fatalErrors()) > 0 })
		if got := old.fatalErrors()[0].Error(); !strings.Contains(got, "hanging") {
			t.Errorf("fatal error %q, want one that says that the disk is hanging", got)
		}
		if old.hasLease() {
			t.Error("the leader still has a lease although its disk hangs")
		}
		c.leader(old).put("b=1")
		disks[old].GoOn()
		err, a := <-outcome, c.leader(old).machine.get("a")
		if un := (*proposal.UnknownError)(nil); !errors.As(err, &un) && (err == nil) != (a == "2") {
			t.Errorf("the outcome of the write that hung is %v, but the new leader has a=%s", err, a)
		}
	})
}

// TestFailedSync: one fsync of a leader fails, and the next would succeed, as on a real disk that has dropped the dirty pages.
// The leader must not use its disk again.
func TestFailedSync(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		files := &storagetest.Files{}
		c := newTestCluster(t, 3, nil)
		n := c.leader()
		n.kill()
		c.restart(n, func(o *Options) {
			o.wrapFiles = func(real types.VFS) types.VFS { files.VFS = real; return files }
		})
		c.leader()
		redistest.Eventually(t, "the node to lead", func() bool {
			_ = c.leader().TransferLeadership(testContext(t), 0, n.ID())
			return n.Status(0).Ready
		})
		n.put("a=1")
		files.FailSyncs.Store(1)
		if _, err := n.Propose(testContext(t), 0, [][]byte{[]byte("a=2")}, nil); err == nil {
			t.Error("the write succeeded although fsync failed")
		}
		redistest.Eventually(t, "the node to report a fatal error", func() bool { return len(n.fatalErrors()) > 0 })
		if got := n.fatalErrors()[0].Error(); !strings.Contains(got, "syncing the log") || !strings.Contains(got, "input/output error") {
			t.Errorf("fatal error %q, want the failed sync and its cause", got)
		}
		g := n.groups()[0]
		last := g.state.Raft().LastIndex()
		if err := g.stores.Log.StoreLogs(storagetest.Entries(last+1, last+1, 1)); err == nil || !strings.Contains(err.Error(), "failed before") {
			t.Errorf("a write after the failed fsync: %v, want a refusal", err)
		}
		c.leader(n).put("b=1")
		n.kill()
		c.restart(n, func(o *Options) { o.wrapFiles = nil })
		c.checkEqual()
	})
}

// TestDiskHangsInIdentity: the node must notice that its disk hangs even while it is writing node.json. The test makes that write
// hang by putting a named pipe without a reader in the file's place. It runs in real time, because simulated time stands still
// during a system call.
func TestDiskHangsInIdentity(test *testing.T) {
	t := simtest.RealTime(test)
	t.Network = memnet.New()      // for a member that does not exist
	t.LeaseClock = lease.BootTime // so that there are leases on every system
	c, disks := newDiskCluster(t, 3, func(o *Options) { o.diskTimeout = 4 * heartbeatDefault })
	old := c.leaderWithLease()
	old.put("a=1")
	file := filepath.Join(old.options.Dir, "node.json.tmp")
	if err := syscall.Mkfifo(file, 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil { // a reader unblocks the writer
			_ = f.Close()
		}
		_ = os.Remove(file)
		disks[old].GoOn()
	}()
	if err := old.AddMember(testContext(t), 0, "x", "127.0.0.1:1"); err != nil { // this makes the node write node.json
		t.Fatal(err)
	}
	redistest.Eventually(t, "node.json to be written", func() bool { return old.groups()[0].members.IsSaving() })
	disks[old].Hang()
	go func() { _, _ = old.Propose(testContext(t), 0, [][]byte{[]byte("a=2")}, nil) }()
	redistest.Eventually(t, "the node to report a fatal error", func() bool { return len(old.fatalErrors()) > 0 })
}
