package routing

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMixedPipelines: a read between writes is tracked, shown, authorized and counted like any other read, at every place.
func TestMixedPipelines(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		startCluster(t, 4).everywhere(check{"tracking", tracking}, check{"tracking options", trackingOptions}, check{"monitor", monitor},
			check{"rights", rights}, check{"counters", counters}, check{"expiry", expiry}, check{"slow reader", slowReader})
	})
}

func monitor(p place) {
	m, c := p.dial(), p.dial()
	m.Run("MONITOR", "OK")
	lines := []string{"GET @a", "SET @a 1", "GET @a", "INCR @a", "STRLEN @a", "MULTI", "INCR @b", "GET @b", "EXEC", "GET @b",
		"EVAL " + pushScript + " 1 @l x", "LLEN @l", "PING", "DEL @a", "EXISTS @a", "ECHO end"}
	c.Send(lines...)
	for _, want := range lines {
		got := m.Reply()
		for strings.Contains(got, " lua] ") { // whether the commands of a script are shown depends on the place
			got = m.Reply()
		}
		_, got, _ = strings.Cut(strings.ReplaceAll(got, `"`, ""), "] ")
		if got != strings.ReplaceAll(want, "_", " ") {
			p.t.Fatalf("the monitor shows %q, want %q", got, want)
		}
	}
}

func rights(p place) {
	user := p.newName()
	p.node.Must("ACL", "SETUSER", user, "on", ">secret", "+@all", "-strlen", "~*}n", "%R~*}r", "%W~*}w")
	p.dial().Run("SET @r 1", "OK", "GET @w", "<nil>", "SET @w 1", "OK", "AUTH "+user+" secret", "OK",
		"INCR @n", "1", "GET @w", "NOPERM", "SET @w 2", "OK", "GET @r", "1", "SET @r 2", "NOPERM", "STRLEN @n", "NOPERM", "INCR @n", "2",
		"EVAL return_redis.call('strlen',KEYS[1]) 1 @n", "ERR", "INCR @n", "3",
		"MULTI", "OK", "INCR @n", "QUEUED", "GET @w", "NOPERM", "EXEC", "EXECABORT", "GET @n", "3", "INCR @n", "4",
		"ACL SETUSER "+user+" -get", "OK", "INCR @n", "5", "GET @n", "NOPERM", "INCR @n", "6",
		"RESET", "RESET", "INCR @n", "7", "MGET @r @w", "[1 2]", "INCR @n", "8")
}

// counters checks that only the client's node counts a command, and only one node a lookup.
func counters(p place) {
	for _, n := range p.Nodes {
		n.Must("CONFIG", "RESETSTAT")
	}
	p.dial().Run("SET @a 1", "OK", "GET @a", "1", "SET @a 2", "OK", "GET @none", "<nil>", "LLEN @a", "WRONGTYPE",
		"SET @a 3", "OK", "GET @a", "3")
	letArrive()
	counted := regexp.MustCompile(`(?m)^cmdstat_(get|set|llen):calls=(\d+).*failed_calls=(\d+)|^errorstat_(\w+):count=(\d+)`)
	var hits, misses int64
	for _, n := range p.Nodes {
		hits, misses = hits+n.Figure("stats", "keyspace_hits"), misses+n.Figure("stats", "keyspace_misses")
		var got, want []string
		for _, match := range counted.FindAllStringSubmatch(fmt.Sprint(n.Must("INFO", "commandstats", "errorstats")), -1) {
			got = append(got, strings.TrimSpace(strings.Join(match[1:], " ")))
		}
		slices.Sort(got)
		if n == p.node {
			want = []string{"WRONGTYPE 1", "get 3 0", "llen 1 1", "set 3 0"}
		}
		if !slices.Equal(got, want) {
			p.t.Errorf("%s has counted the calls and failures %q, want %q", n.Name, got, want)
		}
	}
	if hits != 3 || misses != 1 {
		p.t.Errorf("all nodes together have counted %d hits and %d misses, want 3 and 1", hits, misses)
	}
}

func expiry(p place) {
	c := p.dial()
	c.Run("SET @a 1 PX 50", "OK", "GET @a", "1", "SET @b 1 EX 100", "OK")
	time.Sleep(51 * time.Millisecond)
	c.Run("GET @a", "<nil>", "INCR @n", "1", "EXISTS @a", "0", "TTL @b", "100", "INCR @a", "1")
}

// slowReader lets a client ask for more than the buffers of its connection can hold. Others are served meanwhile, and it loses no reply.
func slowReader(p place) {
	slow, other, value := p.dial(), p.dial(), strings.Repeat("v", 100_000)
	other.Run("SET @large "+value, "OK")
	const n = 40
	slow.Send(slices.Repeat([]string{"INCR @slow", "GET @large"}, n)...)
	for i := range 10 {
		letArrive()
		began, count := time.Now(), strconv.Itoa(i+1)
		other.Run("INCR @n", count, "GET @n", count, "SET @k v", "OK")
		if time.Since(began) > 100*time.Millisecond {
			p.t.Fatalf("another client has waited for %v", time.Since(began))
		}
	}
	for i := range n {
		slow.Expect(strconv.Itoa(i+1), value)
	}
	other.Run("GET @slow", strconv.Itoa(n), "DEL @large", "1")
}
