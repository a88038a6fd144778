package server

import (
	"strings"
	"testing"
)

// exec sends a transaction, and returns the reply to EXEC.
func (c *client) exec(lines ...string) string {
	c.expect("MULTI", "+OK")
	for _, line := range lines {
		c.do(line)
	}
	return c.do("EXEC")
}

const (
	tooMuchWork = "SETRANGE b 500000000 x"
	abortedWork = "-EXECABORT Transaction discarded because of: the command needs more work"
)

func TestRollbackRetractsRepliesAndMessages(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, subscriber := n.dial(), n.dial()
		subscriber.do("SUBSCRIBE channel")
		c.expect("CONFIG SET max-command-work 1000000 lua-max-steps 1000000", "+OK")
		c.expect("SETRANGE long 999999 x", ":1000000")
		if got := c.exec("GET long", "INCR a", "PUBLISH channel undone", "PING", tooMuchWork); !strings.HasPrefix(got, abortedWork) {
			t.Fatalf("EXEC answers %.200s", got)
		}
		if got := c.exec("INCR a", "PUBLISH channel done"); got != "[:1 :1]" {
			t.Fatalf("EXEC answers %s", got)
		}
		subscriber.expectReplies("[message channel done]")
	})
}

// a is in group 2, and b in group 1.
func TestRollbackAcrossGroups(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		g := startThreeGroups(t)
		c := g.client
		limitWork := func(units string) {
			c.expect("CONFIG SET max-command-work "+units+" lua-max-steps "+units, "+OK")
			shared, _ := g.m.SharedItem()
			g.apply(1, shared)
			g.apply(2, shared)
		}
		limitWork("1000000")
		const script = `EVAL "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2]) while ARGV[1] do end return 7" 2 a b`
		for _, lines := range [][]string{
			{"INCR a", tooMuchWork},
			{"INCR b", "RENAME b a", "MSETNX {a}x 1 {b}x 1", tooMuchWork, "INCR a"},
			{"RAFT ONCE token", "INCR a", script, tooMuchWork},
			{"RAFT ONCE token", "INCR a", script, tooMuchWork},
		} {
			if got := c.exec(lines...); !strings.HasPrefix(got, abortedWork) {
				t.Fatalf("%q answers %s", lines, got)
			}
		}
		for _, got := range []string{c.do(script + " spin"), c.exec("INCR b", script+" spin")} {
			if !strings.HasPrefix(got, "-") || !strings.Contains(got, "lua-max-steps") {
				t.Fatalf("the script answers %s", got)
			}
		}
		c.expect("EXISTS a b {a}x {b}x", ":0")

		for range 2 {
			got := c.exec("RAFT ONCE other", "INCR a", script, "RENAME b {a}x", "MSETNX {a}x 9 b 9", "LPUSH a 1", "INCR {a}x")
			if !strings.HasPrefix(got, "[+OK :1 :7 +OK :0 -WRONGTYPE") || !strings.HasSuffix(got, " :2]") {
				t.Fatalf("EXEC answers %s", got)
			}
		}
		c.expect("MGET a {a}x", "[2 2]")

		limitWork("1000")
		if got := c.exec("SET a "+strings.Repeat("x", 200_000), "GET a", "GET a", "SET b cheap"); !strings.HasSuffix(got, " +OK]") {
			t.Fatalf("cheap commands answer %.200s", got)
		}
	})
}

// A transaction keeps its copies until it ends, so their sum is limited. a is in group 2, and b in group 1.
func TestCopiesOfTransactionAreLimited(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t).client
		c.expect("SETRANGE b 17000000 x", ":17000001")
		const read = "EVAL_RO return(1) 2 a b"
		if got := c.exec("INCR a", read, read, read); !strings.HasPrefix(got, "-EXECABORT") || !strings.Contains(got, "too large to copy") {
			t.Fatalf("EXEC answers %s", got)
		}
		c.expect("EXISTS a", ":0")
	})
}
