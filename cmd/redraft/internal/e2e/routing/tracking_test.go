package routing

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// tracker is a client that gets replies and invalidations on one connection.
type tracker struct {
	*harness.Wire
	tag    string
	events []string // in the order of their arrival: the command of each reply, and each invalidation
}

func (p place) track(options string) *tracker {
	c := &tracker{Wire: p.t.DialWire(p.node.Addr, 3), tag: p.tag + p.newName()}
	c.Expect("CLIENT TRACKING on "+options, "OK")
	return c
}

func (c *tracker) send(lines ...string) {
	var b []byte
	for _, line := range lines {
		b = append(b, harness.Encode(strings.ReplaceAll(line, "@", c.tag))...)
	}
	b = bytes.ReplaceAll(b, []byte("EVAL RO"), []byte("EVAL_RO")) // Encode takes the underscore for a space
	if _, err := c.Conn.Write(b); err != nil {
		c.T.Fatal(err)
	}
}

// receive returns the replies to commands that were sent, and records the events.
func (c *tracker) receive(lines ...string) (replies []string) {
	for len(replies) < len(lines) {
		c.Out.Reset()
		if err := c.Read(); err != nil {
			c.T.Fatalf("%v after %q", err, c.events)
		}
		event := strings.ReplaceAll(c.Out.String(), c.tag, "@")
		if !strings.Contains(event, "invalidate") {
			replies = append(replies, event)
			event = lines[len(replies)-1]
		}
		c.events = append(c.events, event)
	}
	return replies
}

// run sends commands, and waits for their replies and for all invalidations that are due.
func (c *tracker) run(lines ...string) {
	c.send(lines...)
	c.receive(lines...)
	letArrive()
	c.send("PING")
	c.receive("PING")
}

// invalidations returns the positions of the invalidations of a key among the events.
func (c *tracker) invalidations(key string) (at []int) {
	for i, event := range c.events {
		if strings.Contains(event, "invalidate") && strings.Contains(event, key) {
			at = append(at, i)
		}
	}
	return at
}

// expectInvalidated checks that a key was invalidated once, after the reply to a command.
func (c *tracker) expectInvalidated(key, after string) {
	c.T.Helper()
	if at := c.invalidations(key); len(at) != 1 || at[0] < slices.Index(c.events, after) {
		c.T.Errorf("want one invalidation of %s, after the reply to %s: %q", key, after, c.events)
	}
}

func (c *tracker) expectValid(keys ...string) {
	c.T.Helper()
	for _, key := range keys {
		if len(c.invalidations(key)) > 0 {
			c.T.Errorf("want no invalidation of %s: %q", key, c.events)
		}
	}
}

func (p place) writerFor(c *tracker) harness.Pipeline { return harness.NewPipeline(p.t, p.root, c.tag) }

func tracking(p place) {
	c := p.track("")
	c.run("GET @a", "SET @a 1", "GET @b", "SET @b 1", "SET @c 1", "GET @c", "MULTI", "GET @d", "INCR @n", "EXEC", "SET @d 1",
		"LLEN @l", "EVAL "+pushScript+" 1 @l x", "MGET @e @f", "INCR @n")
	c.expectValid("@c", "@e", "@f")
	p.writerFor(c).Run("MSET @c 2 @e 2 @n 2", "OK")
	c.run()
	c.expectValid("@f", "@n")
	for key, read := range map[string]string{"@a": "GET @a", "@b": "GET @b", "@c": "GET @c", "@d": "EXEC",
		"@l": "LLEN @l", "@e": "MGET @e @f"} {
		c.expectInvalidated(key, read)
	}
	for i := range 12 {
		trackingRace(p, time.Duration(i)*400*time.Microsecond)
	}
}

// trackingRace lets another client change a key while the pipeline that reads it is in flight.
func trackingRace(p place, delay time.Duration) {
	c := p.track("")
	writer := p.writerFor(c)
	lines := []string{"INCR @n", "GET @k", "INCR @n"}
	c.send(lines...)
	time.Sleep(delay)
	writer.Run("SET @k new", "OK")
	if read := c.receive(lines...)[1]; strings.Contains(read, "new") {
		writer.Run("SET @k newer", "OK")
	}
	c.run()
	c.expectInvalidated("@k", "GET @k")
}

func trackingOptions(p place) {
	c := p.track("OPTIN")
	c.run("INCR @n", "GET @a", "CLIENT CACHING yes", "GET @b", "INCR @n", "GET @c", "MSET @a 1 @b 1 @c 1")
	c.expectValid("@a", "@c")
	c.expectInvalidated("@b", "GET @b")

	c = p.track("NOLOOP")
	c.run("INCR @n", "GET @a", "GET @b", "SET @a 1")
	p.writerFor(c).Run("SET @b 1", "OK")
	c.run()
	c.expectValid("@a")
	c.expectInvalidated("@b", "GET @b")

	c = p.track("BCAST PREFIX " + p.tag)
	c.run("INCR @n", "GET @a", "SET @a 1")
	c.expectInvalidated("@a", "GET @a")
}

// TestTrackingOfScripts: with redis-version 8.6, a client tracks the keys that its scripts read, whatever keys they declare.
func TestTrackingOfScripts(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		c := &cluster{SpreadCluster: t.StartUnspread(4, append(nodeFlags(), "--redis-version", "8.6")...)}
		c.everywhere(check{"scripts", trackingScripts})
	})
}

func trackingScripts(p place) {
	const (
		reads  = " redis.call('get',ARGV[1]) 1 @declared "
		writes = " redis.call('get',ARGV[1])redis.call('incr',ARGV[2]) 1 @declared "
	)
	for _, lines := range [][]string{
		{"EVAL" + reads + "@read"},
		{"EVAL_RO" + reads + "@read"},
		{"EVAL" + writes + "@read @written"},
		{"EVAL" + writes + "@read @read"},
		{"MULTI", "EVAL_RO" + reads + "@read", "EXEC"},
		{"MULTI", "INCR @written", "EVAL_RO" + reads + "@read", "EXEC"},
	} {
		c := p.track("")
		c.run(lines...)
		p.writerFor(c).Run("MSET @declared 1 @read 1 @written 1", "OK")
		c.run()
		c.expectValid("@declared", "@written")
		c.expectInvalidated("@read", lines[len(lines)-1])
	}

	c := p.track("OPTIN NOLOOP")
	c.run("EVAL_RO"+reads+"@a", "EVAL"+writes+"@b @n", "CLIENT CACHING yes", "EVAL"+writes+"@c @n")
	p.writerFor(c).Run("MSET @a 1 @b 1 @c 1", "OK")
	c.run()
	c.expectValid("@a", "@b")
	c.expectInvalidated("@c", "EVAL"+writes+"@c @n")
}
