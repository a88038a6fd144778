package server

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestDisksFull: when the disks are nearly full, commands that need space must be refused, on the leader and through a follower.
// All other commands must work.
func TestDisksFull(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		us, them := n.dial(), n.follower().dial()
		n.raiseLevel()
		us.expect("mset a 1 b 2 c 3 d 4", "+OK")
		refused := "-" + errs.DisksFull
		n.cluster.full.Store(true)
		for _, c := range []*client{us, them} {
			c.expect("set x 1", refused)
			c.expect("append a 1", refused)
			c.expect("get a", "1")
			c.expect("expire a 1000", ":1")
			c.expect("eval \"return redis.call('get',KEYS[1])\" 1 a", "1")
			c.expect("eval \"return redis.call('set',KEYS[1],'1')\" 1 a", refused) // it stops the script, like any limit of redraft's own
			c.expect("multi", "+OK")
			c.expect("del nothing", "+QUEUED")
			c.expect("exec", "[:0]")
		}
		us.expect("multi", "+OK")
		us.expect("set x 1", refused)
		us.expect("exec", "-"+errs.ExecAbort)
		them.expect("multi", "+OK")
		them.expect("set x 1", "+QUEUED") // only the leader knows whether there is space
		them.expect("exec", "-"+errs.ExecRefused(errs.DisksFull))
		us.expect("del b", ":1")
		them.expect("del c", ":1")
		them.send("set x 1", "del d", "incr a")
		for i, want := range []string{refused, ":1", refused} {
			if got := them.read(); got != want {
				t.Errorf("reply %d is %s, want %s", i, got, want)
			}
		}
		us.expect("flushall", "+OK")
		n.cluster.full.Store(false)
		us.expect("set x 1", "+OK")
		them.expect("get x", "1")
	})
}

// TestDisksFillUp: the disks fill up after commands were queued. EXEC must refuse the transaction.
func TestDisksFillUp(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("multi", "+OK")
		c.expect("set x 1", "+QUEUED")
		n.cluster.full.Store(true)
		c.expect("exec", "-"+errs.ExecRefused(errs.DisksFull))
		n.cluster.full.Store(false)
		// The server sees enough space, but the cluster refuses the proposal.
		n.cluster.failProposals(noSpaceError{})
		c.expect("set x 1", "-"+errs.DisksFull)
		c.expect("del x", "-"+errs.DisksFull)
	})
}

type noSpaceError struct{}

func (noSpaceError) Error() string   { return "no space" }
func (noSpaceError) DisksFull() bool { return true }

// knownDisk is a cluster whose disk has figures that do not change.
type knownDisk struct{ *testCluster }

func (knownDisk) Disk(int) DiskStatus {
	return DiskStatus{Free: 300, Reserved: 200, MaxLog: 100, Short: []string{"n1", "n2"}}
}

func (knownDisk) LogBytes(int) int64 { return 4711 }

// TestMaxLog: max-log-bytes must be passed to the cluster, and INFO must describe the disk.
func TestMaxLog(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		limits := &logLimits{testCluster: n.cluster}
		setCluster(n.srv, limits)
		c := n.dial()
		c.expect("config set max-log-bytes 64mb", "+OK")
		if got := limits.limited.Load(); got != 64<<20 {
			t.Errorf("LimitLog was called with %d, want 64 MiB", got)
		}
		if got := c.do("config set max-log-bytes 1mb"); !strings.Contains(got, "argument must be 0, or 8388608 at least") {
			t.Errorf("got %q, want a reply that contains %q", got, "argument must be 0, or 8388608 at least")
		}
		c.expect("config set max-log-bytes 0", "+OK")
		n.cluster.full.Store(true)
		setCluster(n.srv, knownDisk{n.cluster})
		info := c.info("persistence")
		for name, want := range map[string]string{"disk_free_bytes": "300", "disk_reserved_bytes": "200", "max_log_bytes": "100",
			"disk_writes_refused": "1", "disk_short_nodes": "n1,n2"} {
			if info[name] != want {
				t.Errorf("%s:%s, want %s", name, info[name], want)
			}
		}
	})
}
