package server

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/push"
)

func TestManyArguments(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.write("*1100002\r\n$5\r\nRPUSH\r\n$1\r\nl\r\n", strings.Repeat("$1\r\nx\r\n", 1_100_000))
		c.expectReplies(":1100000")
	})
}

// TestPipelineBeyondReadAhead: a client sends 72 MiB before it reads, and takes longer than the write timeout for that.
func TestPipelineBeyondReadAhead(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c, value := start(t).dial(), strings.Repeat("x", 1<<20)
		for range 72 {
			c.write(request("echo", value))
			time.Sleep(time.Second)
		}
		for i := range 72 {
			if c.read() != value {
				t.Fatalf("reply %d is wrong", i)
			}
		}
		c.expect("ping", "+PONG")
	})
}

// expectLastError skips replies up to an error, which must match a pattern and end the connection. It returns their number.
func (c *client) expectLastError(pattern string) (skipped int) {
	c.t.Helper()
	got := c.read()
	for ; got[0] != '-'; got = c.read() {
		skipped++
	}
	if !regexp.MustCompile(pattern).MatchString(got) {
		c.t.Errorf("got %s, want %s", got, pattern)
	}
	c.expectClosed()
	return skipped
}

// TestInputLimitsAreNamed: a client that sends everything before it reads gets to read the error.
func TestInputLimitsAreNamed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, mb := start(t, "client-query-buffer-limit", "4mb"), strings.Repeat("x", 1<<20)
		c := n.dial()
		c.expect("config set proto-max-bulk-len 1mb", "+OK")
		time.Sleep(2 * time.Second) // for the tick
		c.write(request("exists", mb, mb, mb), request("exists", mb+"x", mb, mb, mb))
		c.expectReplies(":0")
		c.expectLastError(`^-ERR Protocol error: invalid bulk length: 1048577 bytes, and proto-max-bulk-len is 1048576$`)

		c = n.dial()
		c.write(request("exists", mb, mb, mb, mb, mb, mb, mb, mb))
		c.expectLastError(`^-ERR .* \d{7} bytes of an incomplete command, and client-query-buffer-limit is 4194304$`)

		c = n.dial()
		c.write(strings.Repeat(request("echo", mb[:1000])+request("incr", "n"), 10_000))
		answered := c.expectLastError(`^-ERR .* \d{7} bytes of commands that were sent without reading replies, and client-query-buffer-limit`)
		c = n.dial()
		if int(c.number(c.do("get n"))) != answered/2 {
			t.Errorf("%s writes were executed, and %d answered", c.do("get n"), answered/2)
		}
	})
}

func TestDefaultOutputLimitIsNamed(t *testing.T) {
	redistest.SkipUnlessTimed(t) // it takes 1 GiB
	c := start(t).dial()
	c.expect("setrange k 1048575 x", ":1048576")
	c.send("mget"+strings.Repeat(" k", 1024), "ping")
	if c.expectLastError(`^-UNCERTAIN the replies have at least \d{10} bytes, and client-output-buffer-limit is 1073741824;`) > 0 {
		t.Error("the client got a reply")
	}
}

// TestLargeMessages: a large message counts once for the budget, however many clients get it. One above the output limit disconnects only
// its receivers.
func TestLargeMessages(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, mb := start(t, "client-output-buffer-limit", "pubsub 3mb 0 0"), strings.Repeat("x", 1<<20)
		setEntryBudget(n.srv, 3*len(mb)/push.BytesEncoded)
		c := n.dial()
		other := n.dial()
		receivers := []*client{n.dial(), n.dial(), n.dial()}
		other.expect("subscribe other", "[subscribe other :1]")
		for _, r := range receivers {
			r.expect("subscribe c", "[subscribe c :1]")
		}
		messages := []string{"a", mb, "b", mb + "y", "c"}
		for _, m := range messages {
			c.write(request("publish", "c", m))
			c.expectReplies(":3")
		}
		for _, r := range receivers {
			for i, m := range messages {
				if r.read() != "[message c "+m+"]" {
					t.Fatalf("message %d is wrong", i)
				}
			}
		}
		c.write(request("publish", "c", strings.Repeat(mb, 4)))
		c.expectReplies(":3")
		receivers[0].expectClosed()
		c.expect("publish other x", ":1")
		other.expectReplies("[message other x]")
	})
}
