package server

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/errs"
)

func TestPipelineKeepsOrder(t *testing.T) {
	t.Parallel()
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
}

// relayedRefusal is the reply by which a member tells another node that a group has refused a slot.
const relayedRefusal = "-\r\r\n"

// A value may contain the bytes that stand for a refusal. The commands around it must run once.
func TestValueThatLooksLikeARefusal(t *testing.T) {
	t.Parallel()
	value, got := strconv.Quote(relayedRefusal), relayedRefusal
	const notInteger = "-ERR value is not an integer or out of range"
	for name, n := range map[string]*node{"leader": start(t), "follower": start(t).follower()} {
		t.Run(name, func(t *testing.T) {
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
}

func TestConsecutiveWritesShareEntries(t *testing.T) {
	t.Parallel()
	n := start(t)
	c := n.dial()
	var lines []string
	for i := range 300 {
		lines = append(lines, fmt.Sprintf("SET k%d %d", i, i))
	}
	c.send(lines...)
	for range lines {
		if got := c.read(); got != "+OK" {
			t.Fatalf("got %s, want +OK", got)
		}
	}
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	const mostItems = 256
	items := 0
	for _, e := range n.cluster.entries {
		items += len(e)
		if len(e) > mostItems {
			t.Errorf("an entry has %d items, want at most %d", len(e), mostItems)
		}
	}
	if items != 301 || len(n.cluster.entries) > 100 { // one item raises the feature level
		t.Errorf("there are %d items in %d entries, want 301 in at most 100", items, len(n.cluster.entries))
	}
}

func TestLargeRepliesAndItems(t *testing.T) {
	t.Parallel()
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
	c.expect("SET k "+big+big+big, "-"+errs.ItemLength)
	c.expect("STRLEN k", ":900000")
	c.send("SET a "+big, "SET b "+big, "STRLEN b")
	for _, want := range []string{"+OK", "+OK", ":900000"} {
		if got := c.read(); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func TestClientReply(t *testing.T) {
	t.Parallel()
	n := start(t)
	c := n.dial()
	c.send("CLIENT REPLY OFF", "SET a 1", "GET a", "nosuch", "PING", "CLIENT REPLY ON", "GET a",
		"CLIENT REPLY SKIP", "INCR a", "GET a", "CLIENT REPLY SKIP", "GET a", "CLIENT REPLY SKIP", "PING", "ECHO end")
	for _, want := range []string{"+OK", "1", "2", "end"} {
		if got := c.read(); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}
