package server

import (
	"context"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// A client that reads nothing must not make the node hold the replies to its whole pipeline.
func TestUnreadRepliesStopAPipeline(t *testing.T) {
	t.Parallel()
	const rounds = 400
	waits := regexp.MustCompile(`omem=[1-9]`).MatchString
	for name, lines := range map[string][]string{
		"transactions": {"MULTI", "INCR n", "GET large", "EXEC"},
		"scripts":      {"INCR n", `EVAL "return redis.call('get', 'large')" 0`},
		"writes":       {"INCR n", "GETEX large"},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t)
			slow, other := n.dial(), n.dial()
			slow.expect("SET large "+strings.Repeat("v", 256<<10), "+OK")
			slow.send(slices.Repeat(lines, rounds)...)
			redistest.Eventually(t, "replies to pile up", func() bool { return waits(other.do("CLIENT LIST")) })
			if made, _ := strconv.Atoi(other.do("GET n")); made > rounds/2 {
				t.Errorf("the node holds %d replies of 256 KiB", made)
			}
			_ = slow.conn.Close()
		})
	}
}

// startWithFailedRead starts a server whose first read finds no leader.
func startWithFailedRead(t testing.TB) *node {
	n := start(t)
	var failed atomic.Bool
	n.cluster.onRead(func(context.Context, int) error {
		isFirst := !failed.Swap(true)
		if isFirst {
			return &clusterError{}
		}
		return nil
	})
	return n
}

// Libraries repeat a pipeline whose first reply is CLUSTERDOWN, even if it is longer than the query buffer.
func TestLongPipelineSharesItsRefusal(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startWithFailedRead(t).dial()
		c.send("GET a", "SET page "+strings.Repeat("v", 5000), "INCR n")
		if first, _, last := c.read(), c.read(), c.read(); strings.HasPrefix(first, "-CLUSTERDOWN") && last != first {
			t.Errorf("INCR has answered %s behind %s", last, first)
		}
	})
}

// Confirmations go through the outbox. A shared refusal must not overtake them.
func TestRefusalKeepsItsPlaceBehindConfirmations(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startWithFailedRead(t).dial()
		c.send("GET a", "UNSUBSCRIBE", "INCR n")
		if first, second, last := c.read(), c.read(), c.read(); !strings.Contains(second, "unsubscribe") || last != first {
			t.Errorf("the replies are %s, %s and %s", first, second, last)
		}
	})
}

// An error that a script makes up says nothing about the cluster.
func TestErrorOfAScriptIsNoRefusal(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		loading := startLoading(t).dial().do("GET a")
		c := start(t).dial()
		c.send(`EVAL "return {err = ARGV[1]}" 0 `+strconv.Quote(loading[1:]), "INCR n")
		c.expectReplies(loading, ":1")
	})
}

func TestPipelineUsesTheMemoryThatItFrees(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("SETRANGE large 15000000 v", ":15000001")
		_, rest, _ := strings.Cut(c.do("INFO memory"), "used_memory:")
		used, _ := strconv.Atoi(strings.Fields(rest)[0])
		c.expect("CONFIG SET maxmemory "+strconv.Itoa(used-5000000), "+OK")
		c.send("DEL large", "EXISTS large", "SET a 1")
		c.expectReplies(":1", ":0", "+OK")
	})
}

func TestPipelineStopsAtMaxmemory(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		_, rest, _ := strings.Cut(c.do("INFO memory"), "used_memory:")
		used, _ := strconv.Atoi(strings.Fields(rest)[0])
		c.expect("CONFIG SET maxmemory "+strconv.Itoa(used+2000000), "+OK")
		var lines []string
		for i := range 30 {
			lines = append(lines, "MULTI", "SETRANGE k"+strconv.Itoa(i)+" 1000000 v", "EXEC")
		}
		c.send(lines...)
		for range lines {
			c.read()
		}
		if keys, _ := strconv.Atoi(c.do("DBSIZE")[1:]); keys > 3 {
			t.Errorf("%d values of 1 MB were stored in 2 MB", keys)
		}
	})
}

func TestTooFewReplicasAffectOnlyWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("CONFIG SET min-replicas-to-write 2", "+OK")
		alone := c.do("PUBLISH channel m")
		c.send("PUBLISH channel m", "SET a 1")
		c.expectReplies(alone, "-NOREPLICAS Not enough good replicas to write.")
	})
}

// A connection that stays busy does not keep the buffers of its longest pipeline.
func TestBusyConnectionFreesItsRequest(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	n, lines := start(t), slices.Repeat([]string{"INCR n"}, 40000)
	c, before := n.dial(), heap()
	c.send(lines...)
	for range lines {
		c.read()
	}
	for range 500 {
		c.do("INCR n")
	}
	for range 512 { // the node keeps so many of the newest entries in memory
		n.cluster.applyItems()
	}
	if kept := heap() - before; kept > 2<<20 {
		t.Errorf("the connection keeps %d KiB", kept>>10)
	}
	runtime.KeepAlive(lines)
}

func TestScriptBehindAWriteCanBeKilled(t *testing.T) {
	n := start(t, "busy-reply-threshold", "1")
	c, other := n.dial(), n.dial()
	c.send("SET a 1", `EVAL "while true do end" 0`)
	got := "-NOTBUSY"
	for end := time.Now().Add(5 * time.Second); strings.HasPrefix(got, "-NOTBUSY") && time.Now().Before(end); {
		got = other.do("SCRIPT KILL")
	}
	if got != "+OK" {
		t.Errorf("SCRIPT KILL: %s", got)
	}
}
