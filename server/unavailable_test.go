package server

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// expectNoErrorsCounted waits until c is the only client of its node, and checks that INFO errorstats is empty.
func expectNoErrorsCounted(c *client, calls string) {
	c.t.Helper()
	redistest.Eventually(c.t, "the command is counted", func() bool { return strings.Contains(c.do("INFO commandstats"), calls) })
	redistest.Eventually(c.t, "the client is gone", func() bool { return strings.Contains(c.do("INFO clients"), "connected_clients:1\r") })
	if got := c.do("INFO errorstats"); strings.Contains(got, "errorstat_") {
		c.t.Errorf("errors that no client has received are counted: %q", got)
	}
}

func TestErrorsOfDepartedClientsAreNotCounted(t *testing.T) {
	t.Parallel()
	for name, line := range map[string]string{"blpop": "BLPOP foo 0", "xread": "XREAD BLOCK 0 STREAMS foo $"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				origin, _ := startRelay(t)
				worker := origin.node.dial()
				worker.send(line)
				redistest.Eventually(t, "the client waits", func() bool { return blockedCount(origin.srv) == 1 })
				_ = worker.conn.Close()
				expectNoErrorsCounted(origin.client, "cmdstat_"+name)
			})
		})
	}
	t.Run("write without a leader", func(t *testing.T) {
		simulate(t, func(t testing.TB) {
			n := start(t, "request-timeout", "60000")
			n.cluster.failProposals(&clusterError{})
			worker := n.dial()
			worker.send("INCR foo")
			_ = worker.conn.Close()
			expectNoErrorsCounted(n.dial(), "cmdstat_incr")
		})
	})
}

func TestUnavailableReplyCloses(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		propose, read  error
		lines, replies []string
	}{
		"uncertain write": {propose: &clusterError{unknown: true}, lines: []string{"GET a", "INCR a", "INCR a"}, replies: []string{"(nil)"}},
		"no leader":       {propose: &clusterError{}, lines: []string{"PING", "INCR a"}, replies: []string{"+PONG"}},
		"full queue":      {propose: &clusterError{queueFull: true}, lines: []string{"INCR a"}},
		"token":           {propose: &clusterError{}, lines: []string{"RAFT ONCE token INCR a"}},
		"blocking":        {propose: &clusterError{}, lines: []string{"BLPOP a 0"}},
		"transaction":     {propose: &clusterError{}, lines: []string{"MULTI", "INCR a", "EXEC"}, replies: []string{"+OK", "+QUEUED"}},
		"watched":         {propose: &clusterError{}, lines: []string{"WATCH a", "MULTI", "INCR a", "EXEC"}, replies: []string{"+OK", "+OK", "+QUEUED"}},
		"read":            {read: &clusterError{}, lines: []string{"GET a"}},
		"script":          {read: &clusterError{}, lines: []string{"EVAL return(1) 0"}},
		"watch":           {read: &clusterError{unknown: true}, lines: []string{"WATCH a"}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n := start(t, "unavailable-reply", "close", "request-timeout", "20")
				n.cluster.failProposals(test.propose)
				n.cluster.failReads(test.read)
				c := n.dial()
				c.send(append(test.lines, "CONFIG SET timeout 77")...)
				c.expectReplies(test.replies...)
				c.expectClosed()
				_ = c.conn.Close() // or the session waits for more input
				c = n.dial()
				expectNoErrorsCounted(c, "cmdstat_")
				c.expect("CONFIG GET timeout", "[timeout 0]")
			})
		})
	}
}

func TestUnavailableReplyInShardedCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		groups := startThreeGroups(t)
		groups.client.expect("CONFIG SET unavailable-reply close request-timeout 20", "+OK")
		groups.freezeUpperHalf()
		for _, lines := range [][]string{{"SET foo 1"}, {"SET foo 1", "SET bar 1"}, {"MSET foo 1 bar 1"}} {
			c := groups.node.dial()
			c.send(lines...)
			c.expectClosed()
		}
	})
}

func TestUnavailableReplyAtStartingNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t, "unavailable-reply", "close", "request-timeout", "20")
		n.srv.Attach(n.cluster)
		c := n.dial()
		c.expect("RAFT READY", "-"+errs.CatchingUp)
		c.send("MULTI", "INCR a", "EXEC")
		c.expectReplies("+OK")
		c.expectClosed()
	})
}

func TestUnavailableReplyKeepsOtherErrors(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		startLoading(t, "unavailable-reply", "close").dial().expect("PING", "-"+errs.Loading)
		n := start(t, "unavailable-reply", "close")
		c := n.dial()
		c.expect(fmt.Sprintf("EVAL return{err=ARGV[1]} 0 %q", errs.Uncertain), "-"+errs.Uncertain)
		n.cluster.full.Store(true)
		c.expect("SET a 1", "-"+errs.DisksFull)
		n.cluster.full.Store(false)
		n.cluster.failProposals(&clusterError{unknown: true})
		c.expect("ACL SETUSER operator", "-"+errs.Uncertain)
		c.expect("CONFIG SET unavailable-reply error", "+OK")
		c.expect("SET a 1", "-"+errs.Uncertain)
	})
}

// Closing a socket that has unread input resets the connection, and discards the replies that are still on their way.
func TestHangingUpDeliversEarlierReplies(t *testing.T) {
	t.Parallel()
	for mode, uncertain := range map[string]string{"close": request("INCR", "a"), "error": request("BLPOP", "a", "0")} {
		t.Run(mode, func(t *testing.T) {
			n := start(t, "unavailable-reply", mode, "request-timeout", "100")
			c := n.dial()
			n.cluster.failProposals(&clusterError{unknown: true})
			c.write(request("PING"), uncertain, strings.Repeat(request("ECHO", strings.Repeat("x", 1<<10)), 16<<10))
			c.expectReplies("+PONG")
			if _, err := c.in.ReadByte(); !errors.Is(err, io.EOF) {
				t.Errorf("after the last reply: got %v, want EOF", err)
			}
		})
	}
}

func TestUnavailableReplyIgnoresDiscardedReplies(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "unavailable-reply", "close", "client-output-buffer-limit", "normal 2mb 0 0").dial()
		c.expect("SETRANGE k 3000000 x", ":3000001")
		for _, line := range []string{"GETEX k PERSIST", `EVAL_RO "return redis.call('get', KEYS[1])" 1 k`} {
			c.send("CLIENT REPLY OFF", line, line, "CLIENT REPLY ON")
			c.expectReplies("+OK")
		}
	})
}
