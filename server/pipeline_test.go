package server

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestPipelineKeepsOrder(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.send("SET a 1", "SET b 2", "GET a", "GET b", "nosuch x", "INCR a", "PING", "GET a", "get", "HSET a f v", "ECHO bye")
		want := []string{"+OK", "+OK", "1", "2", "-ERR unknown command 'nosuch', with args beginning with: 'x' ", ":2", "+PONG", "2",
			"-ERR wrong number of arguments for 'get' command",
			"-WRONGTYPE Operation against a key holding the wrong kind of value", "bye"}
		for i, w := range want {
			if got := c.read(); got != w {
				t.Errorf("reply %d: %q, want %q", i, got, w)
			}
		}
	})
}

// relayedRefusal is the reply by which a member tells another node that a group has refused a slot.
const relayedRefusal = "-\r\r\n"

// A value may contain the bytes that stand for a refusal. The commands around it must run once.
func TestValueThatLooksLikeARefusal(t *testing.T) {
	t.Parallel()
	value, got := strconv.Quote(relayedRefusal), relayedRefusal
	const notInteger = "-ERR value is not an integer or out of range"
	onLeaderAndFollower(t, func(t testing.TB, _, n *node) {
		c := n.dial()
		c.send("SET k "+value, "INCR n", "GETSET k "+value, "INCR k", "INCR n", "RPUSH l "+value+" x")
		c.expectReplies("+OK", ":1", got, notInteger, ":2", ":2")
		c.send("CLIENT REPLY OFF", "INCR n", "GETSET k "+value, "INCR k", "CLIENT REPLY ON", "GET n")
		c.expectReplies("+OK", "3")
		c.expect("BLPOP l 0", "[l "+got+"]")
		c.expect(`EVAL "redis.call('incr', 'n') return {err = string.char(13)}" 0`, "- ")
		c.send("GET n", "LLEN l")
		c.expectReplies("4", ":1")
	})
}

// TestProposalsAreBoundedInBytes: what has piled up behind a pause becomes a few proposals, none of which is larger than an entry.
func TestProposalsAreBoundedInBytes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		lines := slices.Repeat([]string{"SET k " + strings.Repeat("v", 500)}, 3000)
		entries := n.cluster.recordEntries()
		c.expect("CLIENT PAUSE 50", "+OK")
		c.send(lines...)
		c.expectReplies(slices.Repeat([]string{"+OK"}, len(lines))...)
		items, most := 0, 0
		for _, e := range entries() {
			items, most = items+len(e), max(most, len(e))
			if len(slices.Concat(e...)) > 512<<10 {
				t.Errorf("a proposal has %d bytes", len(slices.Concat(e...)))
			}
		}
		if items < len(lines) || most <= 256 {
			t.Errorf("got %d items, and at most %d in a proposal", items, most)
		}
	})
}

// TestExpensiveReadsBetweenWrites: reads that are too expensive for an entry still see exactly the writes before them, and the rest of the
// pipeline is not proposed again for each of them.
func TestExpensiveReadsBetweenWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const size, pairs = 3 << 20, 40
		n := start(t)
		recorded := n.cluster.recordEntries()
		for _, c := range []*client{n.dial(), n.follower().dial()} {
			c.send("DEL k", fmt.Sprintf("SETBIT k %d 0", 8*size))
			_, _ = c.read(), c.read()
			var lines, want []string
			for i := range pairs {
				lines, want = append(lines, fmt.Sprintf("SETBIT k %d 1", i), "BITCOUNT k"), append(want, ":0", fmt.Sprintf(":%d", i+1))
			}
			c.send(lines...)
			c.expectReplies(want...)
		}
		if entries, items := len(recorded()), len(slices.Concat(recorded()...)); entries < 2*pairs || items > 2*10*pairs {
			t.Errorf("got %d entries with %d items", entries, items)
		}
	})
}

func TestLargeRepliesAndItems(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "max-item-bytes", "2mb")
		c := n.dial()
		big := strings.Repeat("x", 900_000)
		c.expect("SET k "+big, "+OK")
		c.send("GET k", "GET k", "GET k", "GET k", "PING")
		for range 4 {
			if got := c.read(); got != big {
				t.Fatalf("got a reply of %d bytes, want the large value", len(got))
			}
		}
		if got := c.read(); got != "+PONG" {
			t.Fatalf("got %s, want +PONG", got)
		}
		c.expect("SET k "+big+big+big, "+OK")
		c.expect("STRLEN k", ":2700000")
		c.send("SET a "+big, "SET b "+big, "STRLEN b")
		for _, want := range []string{"+OK", "+OK", ":900000"} {
			if got := c.read(); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
	})
}

func TestClientReply(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.send("CLIENT REPLY OFF", "SET a 1", "GET a", "nosuch", "PING", "CLIENT REPLY ON", "GET a",
			"CLIENT REPLY SKIP", "INCR a", "GET a", "CLIENT REPLY SKIP", "GET a", "CLIENT REPLY SKIP", "PING", "ECHO end")
		for _, want := range []string{"+OK", "1", "2", "end"} {
			if got := c.read(); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	})
}
