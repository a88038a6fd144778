package server

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestRepliesOfReads: the replies to a pipeline of reads must be sent in parts. If all were collected first, a small pipeline
// that reads a large value many times would use all memory, and its client would be disconnected although it reads.
func TestRepliesOfReads(t *testing.T) {
	t.Parallel()
	const size, most = 1 << 20, 3 << 20
	n := start(t, "client-output-buffer-limit", "normal 4mb 0 0")
	c := n.dial()
	value := strings.Repeat("x", size)
	c.expect("set k "+value, "+OK")
	c.expect("getrange k 0 0", "x")
	lines := make([]string, 40)
	for i := range lines {
		lines[i] = "get k"
	}
	go c.send(lines...)
	for range lines {
		if c.read() != value {
			t.Fatal("a reply has a wrong value")
		}
	}
	if peak := c.number(field(c.do("client info"), "rbp")); peak > most {
		t.Errorf("replies of %d bytes were in memory at once, want at most %d", peak, most)
	}
}

// TestRepliesOverLimit: all replies to the writes of an entry, to a transaction and to a script are collected before they are
// sent. If they exceed the output limit, the rest must not be copied, and the client must be disconnected. A client that has
// turned replies off must stay connected.
func TestRepliesOverLimit(t *testing.T) {
	t.Parallel()
	const limit = 2 << 20
	for name, line := range map[string]string{
		"writes":                     "getex k persist",
		"transaction of reads":       "get k",
		"transaction with a write":   "getex k persist",
		"transaction of the session": "command docs",
		"one read":                   "mget" + strings.Repeat(" k", 60),
		"script":                     "eval 'redis.call(\"set\", \"j\", 1) local t = {} for i = 1, 60 do t[i] = redis.call(\"get\", \"k\") end return t' 0",
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n := start(t, "client-output-buffer-limit", "normal 2mb 0 0")
				c := n.dial()
				c.expect("set k "+strings.Repeat("x", limit/20), "+OK")
				lines := make([]string, 60)
				for i := range lines {
					lines[i] = line
				}
				if strings.HasPrefix(name, "transaction") {
					lines = append(append([]string{"multi"}, lines...), "exec")
				}
				c.send("client reply off")
				c.send(lines...)
				c.send("client reply on")
				if got := c.read(); got != "+OK" {
					t.Errorf("after CLIENT REPLY OFF: got %s, want +OK", got)
				}
				replyPeak := watchReplyPeak(n.srv)
				c.send(lines...)
				redistest.Eventually(t, "the client to be disconnected", func() bool { return clientCount(n.srv) == 0 })
				if peak := replyPeak(); peak > limit {
					t.Errorf("replies of %d bytes were in memory, want at most %d", peak, limit)
				}
			})
		})
	}
}
