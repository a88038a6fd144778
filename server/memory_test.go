package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// expectAtCapacity checks a node that has the keys a and b. It deletes b. The errors must name the limit.
func expectAtCapacity(t testing.TB, c *client, limit int64) {
	t.Helper()
	c.expect("config set maxmemory-policy allkeys-lru maxmemory 100gb", "+OK")
	expectOOM(t, c.do("set c 1"), limit)
	expectOOM(t, c.do("eval redis.call(ARGV[1],KEYS[1],1) 1 c set"), limit)
	wantInfo(t, c.info("memory stats"), map[string]string{"memory_writes_refused": "1", "evicted_keys": "0"})
	c.expect("del b", ":1")
	c.expect("dbsize", ":1")
}

func expectOOM(t testing.TB, got string, limit int64) {
	t.Helper()
	if !strings.Contains(got, errs.OOM+" Reason: ") || !strings.Contains(got, fmt.Sprint(" ", limit)) {
		t.Errorf("got %s, want OOM with the limit %d", got, limit)
	}
}

// TestCgroupLimit: near the limit of its cgroup the leader refuses writes, and evicts nothing. The page cache does not count.
// It is not parallel, because the server sets the soft memory limit of the process.
func TestCgroupLimit(t *testing.T) {
	testCgroupLimit(t, func(_ testing.TB, n *node) {
		n.srv.Attach(n.cluster)
		n.srv.Ready()
	})
	testCgroupLimit(t, func(t testing.TB, n *node) {
		_, spread := attachThreeGroups(n)
		spread()
	})
}

func testCgroupLimit(t *testing.T, attach func(testing.TB, *node)) {
	root := t.TempDir()
	const limit int64 = 1000 << 30
	if err := os.CopyFS(root, fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/\n")}, "cg/memory.max": {Data: fmt.Append(nil, limit)},
		"proc/self/mountinfo": {Data: []byte("30 22 0:26 / /cg rw - cgroup2 cgroup2 rw\n")}}); err != nil {
		t.Fatal(err)
	}
	simulate(t, func(t testing.TB) {
		n := startWith(t, Options{Config: config.New(), systemRoot: os.DirFS(root)}, fsm.NewestLevel)
		attach(t, n)
		write := func(name, text string) {
			if err := os.WriteFile(filepath.Join(root, "cg", name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			time.Sleep(1500 * time.Millisecond)
		}
		c := n.dial()
		write("memory.stat", fmt.Sprintf("anon %d\nfile %d\n", limit/100*89, limit/100*11))
		c.expect("set a 1", "+OK")
		c.expect("set b 1", "+OK")
		write("memory.stat", fmt.Sprintln("anon", limit/100*91))
		expectAtCapacity(t, c, limit)
		if got := n.srv.DataLimit(0); got != 1 {
			t.Errorf("the node reports room for %d bytes", got)
		}
		c.expect("config set cgroup-memory-percent 0", "+OK")
		write("memory.max", "1000000")
		c.expect("set c 1", "+OK")
		wantInfo(t, c.info("memory"), map[string]string{"memory_writes_refused": "0", "cgroup_memory_limit": "1000000",
			"total_system_memory": "1000000"})
	})
}

// TestEmptyValuesNeedMemory: the limit of the cgroup covers memory that a value has not touched yet. It is not parallel, because the server
// sets the soft memory limit of the process.
func TestEmptyValuesNeedMemory(t *testing.T) {
	const size = 400 << 20
	simulate(t, func(t testing.TB) {
		n := startWith(t, Options{Config: config.New(), systemRoot: containerWith(40<<30, 0)}, fsm.NewestLevel)
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		c := n.dial()
		room := func() int64 {
			runtime.GC()
			return n.srv.DataLimit(0) - n.srv.groups.UsedMemory()
		}
		before := room()
		c.expect(fmt.Sprint("cms.initbydim sketch 1 ", size/4), "+OK")
		c.expect(fmt.Sprint("setrange string ", size-1, " x"), fmt.Sprint(":", size))
		if taken := before - room(); taken < 2*size*9/10 {
			t.Errorf("two values of %d bytes take only %d bytes of the room", size, taken)
		}
		c.expect("del sketch string", ":2")
	})
}

// containerWith returns the files of a cgroup whose usage never changes.
func containerWith(limit, used int64) fstest.MapFS {
	return fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/\n")}, "cg/memory.max": {Data: fmt.Append(nil, limit)},
		"cg/memory.stat":      {Data: fmt.Appendln(nil, "anon", used)},
		"proc/self/mountinfo": {Data: []byte("30 22 0:26 / /cg rw - cgroup2 cgroup2 rw\n")}}
}

// TestBuffersNeedMemory: in a container that is about to be killed, long requests and replies fail, and short ones work. It is not
// parallel, because the server sets the soft memory limit of the process.
func TestBuffersNeedMemory(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n := startWith(t, Options{Config: config.New(), systemRoot: containerWith(40<<30, 40<<30)}, fsm.NewestLevel)
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		c, long := n.dial(), strings.Repeat("x", 200_000)
		c.expect("config set cgroup-memory-percent 0", "+OK")
		c.expect("set k "+long[:50_000], "+OK")
		c.expect("config set cgroup-memory-percent 90", "+OK")
		c.expect("getrange k 0 0", "x")
		c.expect("mget k k k", "-"+errs.RepliesWithoutMemory)
		c = n.dial()
		c.write(request("exists", long))
		if got := c.read(); !strings.HasPrefix(got, "-OOM the request needs more memory") {
			t.Errorf("got %.100s", got)
		}
	})
}

// TestGroupsShareTheRoom: all groups of a node can store what they are allowed to at the same time. It is not parallel, because the server
// sets the soft memory limit of the process.
func TestGroupsShareTheRoom(t *testing.T) {
	const limit = 40 << 30
	simulate(t, func(t testing.TB) {
		n := startWith(t, Options{Config: config.New(), systemRoot: containerWith(limit, 0)}, fsm.NewestLevel)
		_, spread := attachThreeGroups(n)
		spread()
		var allowed int64
		for _, g := range n.srv.groups.HostedGroups() {
			allowed += n.srv.DataLimit(g.Number)
		}
		if allowed > limit || allowed < limit/2 {
			t.Errorf("the groups may grow to %d bytes together, and the limit is %d", allowed, limit)
		}
	})
}

// limitedCluster has a voter with little memory.
type limitedCluster struct {
	*testCluster
	limit atomic.Int64
}

func (c *limitedCluster) DataLimit(int) (int64, string) { return c.limit.Load(), "n2" }

// TestLimitOfVoter: the leader keeps the data within what another voter has room for.
func TestLimitOfVoter(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t)
		cluster := &limitedCluster{testCluster: n.cluster}
		n.srv.Attach(cluster)
		n.srv.Ready()
		c := n.dial()
		c.expect("set a 1", "+OK")
		cluster.limit.Store(n.cluster.m.Used())
		time.Sleep(time.Second)
		expectOOM(t, c.do("setrange b 9000000 x"), cluster.limit.Load()/32*33+1<<20)
		c.expect("set b 1", "+OK")
		expectAtCapacity(t, c, cluster.limit.Load())
		c.expect("set c 1", "+OK")
	})
}

// startWithRoom starts a leader whose other voter has room for so many more bytes.
func startWithRoom(t testing.TB, room int64, settings ...string) *node {
	n := startLoading(t, settings...)
	cluster := &limitedCluster{testCluster: n.cluster}
	cluster.limit.Store(n.cluster.m.Used() + room)
	n.srv.Attach(cluster)
	n.srv.Ready()
	time.Sleep(time.Second)
	return n
}

// TestLargestWritesAreLimited: a write gets its limit even if that makes the proposal longer than max-item-bytes.
func TestLargestWritesAreLimited(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startWithRoom(t, 4<<20, "max-item-bytes", smallItems).dial()
		for _, below := range []int{100, 40, 0} {
			c.write(request("setrange", "k", "9000000", strings.Repeat("x", 1<<20-below)))
			if got := c.read(); !strings.HasPrefix(got, "-"+errs.OOM) {
				t.Errorf("with a value of 1 MiB less %d bytes: got %s, want OOM", below, got)
			}
			c.do("del k")
		}
	})
}

// TestMigrationLimitsIndexes: the leader gives the steps of a migration its limit.
func TestMigrationLimitsIndexes(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 20_000 {
		fmt.Fprint(&text, " w", i)
	}
	stream := request("FT.CREATE", "i", "SCHEMA", "text", "TEXT", "NOSTEM") + request("HSET", "doc", "text", text.String())
	simulate(t, func(t testing.TB) {
		source := fakeAddress(t, func(conn net.Conn) {
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				switch lines.Text() {
				case "INFO", "REPLCONF":
					_, _ = io.WriteString(conn, "+OK\r\n")
				case "PSYNC":
					_, _ = io.WriteString(conn, "+CONTINUE\r\n"+stream)
				}
			}
		})
		const room = 1 << 20 // the key and the tables of slots take most of it
		n := startWithRoom(t, room)
		n.cluster.applyItems(fsm.FollowSource(strings.Replace(source, " ", ":", 1)))
		n.finishLoad()
		time.Sleep(time.Second)
		n.dial().expect("exists doc", ":1")
		if used := n.cluster.m.Used(); used > room || !n.cluster.m.BuildsIndexes() {
			t.Errorf("the data takes %d bytes, and building is %t", used, n.cluster.m.BuildsIndexes())
		}
	})
}
