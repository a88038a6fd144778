package server

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestEvictionBoundsMemory writes several times as much as maxmemory allows, through a leader and a follower, with a sample of
// the policies. Memory may exceed the limit only by writes that are in flight. Keys that the policy does not evict must remain, and both
// nodes must have the same keys.
func TestEvictionBoundsMemory(t *testing.T) {
	t.Parallel()
	policies := slices.Concat(
		sample(t, 2, "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-lrm"),
		sample(t, 1, "allkeys-lru", "allkeys-lfu", "allkeys-random", "allkeys-lrm"))
	for _, policy := range policies {
		t.Run(policy, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				const slack = (256 + 100) << 10
				n := start(t, "latency-tracking", "no") // otherwise usedMemory copies the histograms in each round
				f := n.follower()
				us, them := n.dial(), f.dial()
				us.expect("set stays here", "+OK")
				limit := n.usedMemory() + 1<<20
				us.expect(fmt.Sprintf("config set maxmemory %d maxmemory-policy %s", limit, policy), "+OK")
				volatile := strings.HasPrefix(policy, "volatile")
				for i := range 400 {
					value := strings.Repeat("v", 1+rand.IntN(200))
					var lines []string
					for j := range 20 {
						lines = append(lines, fmt.Sprintf("set key:%d:%d %s ex 1000", i, j, value))
					}
					lines = append(lines, fmt.Sprintf("rpush list:%d %s", i, strings.Repeat("e ", 50)), fmt.Sprintf("expire list:%d 1000", i),
						fmt.Sprintf("sadd set:%d %s", i, strings.Repeat("m", i+1)), fmt.Sprintf("expire set:%d 1000", i))
					if i%20 == 0 {
						lines = append(lines, fmt.Sprintf("set plain:%d v", i))
					}
					c := []*client{us, them}[i%2]
					c.send(lines...)
					for _, line := range lines {
						if got := c.read(); got[0] == '-' {
							t.Fatalf("%.30s: %s", line, got)
						}
					}
					if used := n.usedMemory(); used > limit+slack {
						t.Fatalf("used memory is %d bytes after round %d, %d more than the limit", used, i, used-limit)
					}
				}
				redistest.Eventually(t, "memory to be within its limit", func() bool { return n.usedMemory() <= limit })
				if volatile {
					us.expect("get stays", "here")
					for i := 0; i < 400; i += 20 {
						us.expect(fmt.Sprintf("get plain:%d", i), "v")
					}
				}
				// Another eviction may have been proposed before memory was within its limit.
				var evicted uint64
				redistest.Eventually(t, "both nodes to have evicted the same", func() bool {
					evicted = n.cluster.m.Stats().Evicted
					return f.cluster.m.Stats().Evicted == evicted && n.cluster.m.DebugDigest() == f.cluster.m.DebugDigest() &&
						strings.Contains(us.do("info stats"), "evicted_keys:"+strconv.FormatUint(evicted, 10)+"\r\n")
				})
				if evicted < 1000 {
					t.Errorf("%d keys were evicted, want at least 1000", evicted)
				}
			})
		})
	}
}

// TestEvictionByItself: keys must also be evicted when the limit is lowered and no client writes.
func TestEvictionByItself(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		for i := range 2000 { // without a pipeline, whose query buffer would count only from the next tick on
			c.expect(fmt.Sprintf("set k%d %s", i, strings.Repeat("v", 100)), "+OK")
		}
		limit := n.usedMemory() - 100<<10
		c.expect(fmt.Sprintf("config set maxmemory-policy allkeys-lru maxmemory %d maxmemory-eviction-tenacity 0", limit), "+OK")
		redistest.Eventually(t, "memory to be within its limit", func() bool { return n.usedMemory() <= limit })
		evicted := n.cluster.m.Stats().Evicted
		if evicted == 0 || evicted > 1500 {
			t.Errorf("%d keys were evicted, want 1 to 1500", evicted)
		}
		f := c.info("stats")
		total, present := c.number(f["total_eviction_exceeded_time"]), c.number(f["current_eviction_exceeded_time"])
		if present > 0 && total == 0 {
			t.Errorf("memory exceeds its limit for %d ms now, but for %d ms in total", present, total)
		}
		// An empty server needs more than this limit. So all keys must be evicted, and then writes must be refused.
		c.expect("config set maxmemory 1", "+OK")
		redistest.Eventually(t, "all keys to be evicted", func() bool { return c.do("dbsize") == ":0" })
		c.expect("set k v", "-"+errs.OOM)
		c.expect("config set maxmemory 0", "+OK")
		c.expect("set k v", "+OK")
	})
}

// TestEvictionOnLeaderOnly: a follower must not evict keys, even if it exceeds its limit.
func TestEvictionOnLeaderOnly(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("set k v", "+OK")
		n.cluster.follows.Store(true)
		n.cluster.applyItems(fsm.SetParameters(fsm.Setting{Name: "maxmemory", Value: "1"},
			fsm.Setting{Name: "maxmemory-policy", Value: "allkeys-random"}))
		time.Sleep(600 * time.Millisecond) // for the periodic work
		frame := forward.Frame{Node: "n2", User: acl.Default, ACLIndex: math.MaxUint64, Protocol: 2,
			Items: [][]byte{logitem.Append(nil, 0, bytes.Fields([]byte("set other v")))}}
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		n.srv.HandleForward(ctx, 0, "n2", frame.Append(nil)) // from a node that takes this one for the leader
		if n.cluster.m.Stats().Evicted != 0 {
			t.Error("a follower evicted keys")
		}
		c.expect("get k", "v")
	})
}

// TestRefusedAmongForwarded: a follower forwards a pipeline, and the leader refuses some of the commands because memory is full.
// Each command must get its own reply.
func TestRefusedAmongForwarded(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.follower().dial()
		c.expect("set a 1", "+OK")
		n.dial().expect("config set maxmemory 1", "+OK")
		c.send("set b 1", "del a", "incr a", "rpush l x", "expire a 10", "lpush l y")
		oom := "-" + errs.OOM
		for i, want := range []string{oom, ":1", oom, oom, ":0", oom} {
			if got := c.read(); got != want {
				t.Errorf("reply %d is %s, want %s", i, got, want)
			}
		}
		c.send("set b 1", "incr a")
		for range 2 {
			if got := c.read(); got != oom {
				t.Errorf("got %s, want %s", got, oom)
			}
		}
	})
}

// TestHeapOfTheHost: the heap at the start must count as used memory only if the server has the process to itself.
func TestHeapOfTheHost(t *testing.T) {
	t.Parallel()
	host := make([]byte, 2<<20)
	defer runtime.KeepAlive(host)
	for shared, want := range map[bool]string{true: "+OK", false: "-OOM"} {
		n := startWith(t, Options{SharedProcess: shared}, fsm.NewestLevel)
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		c := n.dial()
		c.expect("config set maxmemory 1mb", "+OK")
		if got := c.do("set k v"); !strings.HasPrefix(got, want) {
			t.Errorf("with SharedProcess %v: got %s, want %s", shared, got, want)
		}
	}
}
