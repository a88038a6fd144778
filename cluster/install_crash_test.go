package cluster

import (
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestKilledWhileInstalling: a node is killed after it has stored a received snapshot, while its machine restores it. The node
// must start from that snapshot and accept the next entry.
func TestKilledWhileInstalling(t *testing.T) {
	t.Parallel()
	for name, last := range map[string]uint64{"behind": 50, "diverged": 200} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				l := newFakeLeader(t)
				l.append(l.base, l.baseTerm, l.entries(l.base+1, l.base+last, l.term), 0)
				l.nextTerm()
				at := l.base + 100
				l.f.machine.restoring.Lock()
				restore := sync.OnceFunc(l.f.machine.restoring.Unlock)
				defer restore() // a node cannot be stopped while its machine restores a snapshot
				installed := make(chan *raft.InstallSnapshotResponse, 1)
				go func() { installed <- l.install(at, l.term) }()
				redistest.Eventually(t, "the snapshot to be stored", func() bool { return l.f.groups()[0].stores.Snapshots.Newest().Index == at })
				disk := t.TempDir() + "/left"
				redistest.Eventually(t, "a copy of the directory", func() bool { // copying fails if the node renames a file meanwhile
					return os.RemoveAll(disk) == nil && os.CopyFS(disk, os.DirFS(l.f.options.Dir)) == nil
				})
				restore()
				<-installed
				l.f.kill()
				l.c.restart(l.f, func(o *Options) { o.Dir = disk })
				if r := l.append(at, l.term, l.entries(at+1, at+10, l.term), at+10); !r.Success {
					t.Errorf("the entries after the snapshot were refused: %+v", r)
				}
				redistest.Eventually(t, "all entries to be applied", func() bool { return l.f.Status(0).Applied == at+10 })
				if got := l.f.fatalErrors(); len(got) > 0 {
					t.Errorf("the node reported fatal errors: %v", got)
				}
			})
		})
	}
}

// fill adds at least the given number of small entries to a leader's log. It does not wait until they are committed.
func (n *testNode) fill(key string, entries int) {
	var all sync.WaitGroup
	for range maxAppendEntries {
		all.Go(func() {
			for range entries/maxAppendEntries + 1 {
				n.groups()[0].state.Raft().Apply(entry.Append(nil, entry.Head{}, [][]byte{[]byte(key + "=1")}), testWait)
			}
		})
	}
	all.Wait()
}

// TestLongBacktrack: a disconnected leader has ten thousand entries in its log that are never committed. The next leader must
// find the last common entry in a few messages, not in one for each entry.
func TestLongBacktrack(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var refused lineCounter
		refused.wanted = "appendEntries rejected"
		c := newTestCluster(t, 3, func(o *Options) {
			o.HeartbeatTimeout = 2 * time.Second
			o.SnapshotBytes = 1 << 50
			o.Log = refused.logger()
		})
		old := c.leader()
		c.net.cut(old.Addr())
		old.fill("lost", 10000)
		redistest.Eventually(t, "10,000 entries in the disconnected leader's log", func() bool {
			return old.groups()[0].state.Raft().LastIndex() >= 10000
		})
		leader := c.leader(old)
		leader.fill("kept", 11000)
		third := c.nodes[slices.IndexFunc(c.nodes, func(n *testNode) bool { return n != old && n != leader })]
		redistest.Eventually(t, "the third node to lead, which first tries the end of its own log", func() bool {
			if leads := c.leader(old); leads != third {
				_ = leads.TransferLeadership(testContext(t), 0, third.ID())
			}
			return third.Status(0).Ready
		})
		leader.kill() // a message that it has already sent could arrive first
		refused.count.Store(0)
		c.net.heal(old.Addr())
		c.checkEqual()
		if n := refused.count.Load(); n < 2 || n > 12 {
			t.Errorf("the old leader refused %d messages, want 2 to 12", n)
		}
	})
}
