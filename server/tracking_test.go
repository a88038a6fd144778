package server

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/tracking"
)

// tracker opens a connection with RESP3, and enables tracking with the given options.
func (n *node) tracker(options string) *client {
	n.t.Helper()
	c := n.dial()
	c.do("hello 3")
	c.expect("client tracking on "+options, "+OK")
	return c
}

// expectPushes checks that the next pushes are the given ones, and that there are no others.
func (c *client) expectPushes(pushes ...string) {
	c.t.Helper()
	c.send("ping marker")
	for _, want := range append(pushes, "marker") {
		if got := c.read(); got != want {
			c.t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestTrackingAuthor: with NOLOOP, a client must not be notified of its own changes. An item of the log names its client, so this
// must also work on a follower.
func TestTrackingAuthor(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		other := leader.dial()
		for _, mode := range []string{"noloop", "noloop bcast", "noloop optin"} {
			c := n.tracker(mode)
			for _, write := range []string{"set k mine", "rpush list a b", "flushall"} {
				if strings.Contains(mode, "optin") {
					c.expect("client caching yes", "+OK")
				}
				c.do("mget k list")
				c.do(write)
			}
			c.expectPushes(">[invalidate (nil)]")
			if strings.Contains(mode, "optin") {
				c.expect("client caching yes", "+OK")
			}
			c.send("multi", "get k", "set mine 1", "exec")
			c.expectReplies("+OK", "+QUEUED", "+QUEUED", "[(nil) +OK]")
			c.expectPushes()
			other.expect("set k other", "+OK")
			n.cluster.catchUp()
			c.expectPushes(">[invalidate [k]]")
			c.conn.Close()
		}
	})
}

// TestTrackingBlocked: a blocked command that is served changes keys on behalf of its client. The client must get the reply
// before the invalidation.
func TestTrackingBlocked(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		other := leader.dial()
		for mode, loops := range map[string]bool{"": true, "bcast prefix to": true, "noloop": false, "bcast noloop prefix to": false} {
			other.do("del to")
			c := n.tracker(mode)
			c.do("lrange to 0 -1")
			c.send("blmove from to left left 0")
			n.waitBlocked(1)
			other.expect("set unread 1", "+OK")
			other.expect("rpush from x", ":1")
			if got := c.read(); got != "x" {
				t.Errorf("%s: got %s", mode, got)
			}
			if loops {
				c.expectPushes(">[invalidate [to]]")
			} else {
				c.expectPushes()
			}
			// The invalidation for a change during the wait must be sent at once, before the reply.
			c.do("get k")
			c.send("blpop from 0")
			n.waitBlocked(1)
			other.expect("incr k", ":1")
			if !strings.Contains(mode, "bcast") {
				if got := c.read(); got != ">[invalidate [k]]" {
					t.Errorf("%s: got %s", mode, got)
				}
			}
			other.expect("rpush from x", ":1")
			if got := c.read(); got != "[from x]" {
				t.Errorf("%s: got %s", mode, got)
			}
			c.expectPushes()
			other.expect("del k", ":1")
			c.conn.Close()
		}
	})
}

func TestTrackingXread(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.tracker(""), n.dial()
		other.expect("xadd s 1-1 f v", "1-1")
		c.send("xread block 0 streams s $")
		n.waitBlocked(1)
		other.expect("xadd s 2-1 f v", "2-1")
		c.expectReplies(">[invalidate [s]]", "{s [[2-1 [f v]]]}")
		c.expect("xread block 0 streams s 0", "{s [[1-1 [f v]] [2-1 [f v]]]}")
		other.do("xadd s 3-1 f v")
		c.expectPushes(">[invalidate [s]]")
	})
}

// TestTrackingFlushed: after SWAPDB, and after the installation of a snapshot, clients must learn that any key may have changed.
func TestTrackingFlushed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, b, other := n.tracker(""), n.tracker("bcast"), n.dial()
		c.do("get k")
		other.expect("swapdb 0 0", "+OK")
		c.expectPushes()
		other.expect("swapdb 0 1", "+OK")
		for _, c := range []*client{c, b} {
			c.expectPushes(">[invalidate (nil)]")
		}
		var snapshot bytes.Buffer
		write, release, err := n.cluster.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		if err := write(&snapshot); err != nil {
			t.Fatal(err)
		}
		release()
		if err := n.cluster.m.Restore(&snapshot); err != nil {
			t.Fatal(err)
		}
		for _, c := range []*client{c, b} {
			c.expectPushes(">[invalidate (nil)]")
		}
	})
}

// TestTrackingOrder: the invalidations for a transaction must be sent in the order of its commands.
func TestTrackingOrder(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, _, n *node) {
		c := n.tracker("")
		c.do("get k")
		c.send("multi", "get j", "set k v", "flushall", "exec")
		for range 4 {
			c.read()
		}
		c.expectReplies("[(nil) +OK +OK]")
		c.expectPushes(">[invalidate [k]]", ">[invalidate (nil)]")
	})
}

func TestTrackingExpiry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, b, other := n.tracker("noloop"), n.tracker("bcast"), n.dial()
		// readAlive makes c read a key that has almost expired, and repeats this until the key still existed.
		readAlive := func(read string, make func(ms int)) {
			t.Helper()
			for ms := 1; ms < 1<<14; ms *= 2 {
				make(ms)
				if c.do(read) == "v" {
					return
				}
			}
			t.Fatal("the key had always expired before it was read")
		}
		readAlive("get k", func(ms int) { c.expect(fmt.Sprint("set k v px ", ms), "+OK") })
		redistest.Eventually(t, "the key to expire", func() bool { return other.do("set other x") == "+OK" && other.do("exists k") == ":0" })
		c.expectPushes(">[invalidate [k]]")
		b.send("ping marker")
		told := ""
		for got := b.read(); got != "marker"; got = b.read() {
			told += got
		}
		if n := strings.Count(told, "[k]") + strings.Count(told, "[k "); n < 2 {
			t.Errorf("the client with BCAST received %q, want at least two invalidations of k", told)
		}
		readAlive("hget h f", func(ms int) {
			for c.send("client tracking off"); c.read() != "+OK"; {
			}
			other.do("hset h f v g v")
			other.expect(fmt.Sprintf("hpexpire h %d fields 1 f", ms), "[:1]")
			c.expect("client tracking on", "+OK")
		})
		redistest.Eventually(t, "the field to expire", func() bool { return other.do("set other x") == "+OK" && other.do("hlen h") == ":1" })
		c.expectPushes(">[invalidate [h]]")
	})
}

// TestTrackingInsideMulti: a transaction enables tracking, and then reads a key. The node reads the key before it begins to
// track, so it could miss a change. It must therefore invalidate the key at once.
func TestTrackingInsideMulti(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		for _, mode := range []string{"", " bcast"} {
			c, other := n.dial(), n.dial()
			c.do("hello 3")
			c.send("multi", "get a", "client tracking on"+mode, "get k", "set own v", "exec")
			for range 5 {
				c.read()
			}
			c.expectReplies("[(nil) +OK (nil) +OK]")
			c.expectPushes(">[invalidate [k]]")
			other.expect("set b x", "+OK")
			if mode == "" {
				c.expectPushes()
			} else {
				c.expectPushes(">[invalidate [b]]")
			}
			other.do("del own")
		}
	})
}

// TestTrackingRefusedCaching: a CLIENT CACHING that fails in a transaction must not affect the reads after it.
func TestTrackingRefusedCaching(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.dial(), n.dial()
		c.do("hello 3")
		c.expect("client tracking on optin", "+OK")
		c.send("multi", "client caching no", "get a", "exec")
		for range 3 {
			c.read()
		}
		c.expectReplies("[-" + errs.CachingNo + " (nil)]")
		other.expect("set a x", "+OK")
		c.expectPushes()
	})
}

// TestTrackingCachingInsideMulti: CLIENT CACHING in a transaction must be in effect until its end. If the user has lost the
// permission for it by then, it must have no effect.
func TestTrackingCachingInsideMulti(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.tracker("optout"), n.dial()
		transaction := func(before func(), want string) {
			t.Helper()
			for _, command := range []string{"multi", "client caching no", "get a"} {
				c.do(command)
			}
			before()
			c.expect("exec", want)
		}
		transaction(func() {}, "[+OK (nil)]")
		c.do("get b")
		other.expect("mset a x b x", "+OK")
		c.expectPushes(">[invalidate [b]]")
		transaction(func() { other.expect("acl setuser default -client|caching", "+OK") }, "[-"+errs.DeniedQueued(acl.DeniedCommand)+" x]")
		other.expect("set a y", "+OK")
		c.expectPushes(">[invalidate [a]]")
	})
}

// TestTrackingSilent: CLIENT REPLY must not suppress invalidations.
func TestTrackingSilent(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.tracker(""), n.dial()
		c.do("get k")
		c.send("client reply off", "get j", "get l")
		c.send("blpop nothing 0.001", "hget h f")
		other.expect("mset k 1", "+OK")
		redistest.Eventually(t, "all keys to be read", func() bool {
			return other.do("set time passes") == "+OK" && other.trackingStats().Keys == 3
		})
		other.expect("hset h f v", ":1")
		c.send("client reply skip", "get k", "client reply on")
		c.expectReplies(">[invalidate [k]]", ">[invalidate [h]]", "+OK")
		other.expect("set k 2", "+OK")
		other.expect("del j l", ":0")
		c.expectPushes(">[invalidate [k]]")
	})
}

func TestTrackingTableLimit(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.tracker(""), n.dial()
		for i := range 250 {
			c.do(fmt.Sprint("get k", i))
		}
		other.expect("config set tracking-table-max-keys 1", "+OK")
		seen := map[string]bool{}
		for range 249 {
			seen[c.read()] = true
		}
		if len(seen) != 249 {
			t.Errorf("%d different keys were invalidated, want 249", len(seen))
		}
		c.expectPushes()
		c.send("get j")
		for range 2 {
			seen[c.read()] = true // the reply, and the invalidation of one of the two keys
		}
		if len(seen) != 251 || other.trackingStats().Keys != 1 {
			t.Errorf("got %d different lines, and the table has %+v, want 251 and one key", len(seen), other.trackingStats())
		}
		other.expect("config set tracking-table-max-keys 0", "+OK")
		c.do("mget 1 2 3")
		c.expectPushes()
	})
}

// TestTrackingForgets: sessions that end must leave nothing in the tracking table. When no client tracks anymore, the table must be empty.
func TestTrackingForgets(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		other := n.dial()
		for i := range 100 {
			c := n.tracker("")
			c.do("get k")
			if i%2 == 0 {
				c.do("get own:" + fmt.Sprint(i))
			}
			c.conn.Close()
			redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 1 })
		}
		if f := other.trackingStats(); f != (tracking.Stats{}) {
			t.Errorf("without tracking clients, the table has %+v", f)
		}
		stays := n.tracker("")
		for range 100 {
			c := n.tracker("bcast prefix a")
			c.expect("client tracking off", "+OK")
			c.expect("client tracking on", "+OK")
			c.do("get k")
			c.conn.Close()
			redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 2 })
		}
		if f := other.trackingStats(); f.Items > 16 || f.Prefixes != 0 || f.Clients != 1 {
			t.Errorf("with one tracking client, the table has %+v", f)
		}
		if info := other.do("info clients"); !strings.Contains(info, "tracking_clients:1\r\n") {
			t.Errorf("got %q, want a reply that contains %q", info, "tracking_clients:1\r\n")
		}
		stays.expect("reset", "+RESET")
		if f := other.trackingStats(); f != (tracking.Stats{}) {
			t.Errorf("after RESET of the last tracking client, the table has %+v", f)
		}
	})
}

func TestTrackingInClientList(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, gone, other := n.tracker("bcast prefix a prefix b"), n.dial(), n.dial()
		shows := func(want string) {
			t.Helper()
			if got := c.do("client info"); !strings.Contains(got, want) {
				t.Errorf("want %q in CLIENT INFO, got %s", want, got)
			}
		}
		shows(" flags=tB ")
		shows(" redir=0 ")
		c.expect("client tracking off", "+OK")
		shows(" redir=-1 ")
		id := strings.TrimPrefix(gone.do("client id"), ":")
		c.expect("client tracking on redirect "+id, "+OK")
		shows(" redir=" + id + " ")
		c.do("get k")
		gone.conn.Close()
		redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 2 })
		other.expect("set k 1", "+OK")
		c.expectPushes(">[tracking-redir-broken :" + id + "]")
		shows(" flags=tR ")
		c.expect("client trackinginfo", "{flags ~[on broken_redirect] redirect :"+id+" prefixes []}")
	})
}

// BenchmarkTracked measures reads of a client that tracks, and writes of another client.
func BenchmarkTracked(b *testing.B) {
	for _, mode := range []string{"off", "on", "on bcast", "on bcast prefix other:"} {
		b.Run(mode, func(b *testing.B) {
			n := start(b)
			c := n.dial()
			if mode != "off" {
				c.do("hello 3")
			}
			c.do("client tracking " + mode)
			w := n.dial()
			b.Run("read", func(b *testing.B) { pipeline(b, c, "get k") })
			b.Run("write", func(b *testing.B) { pipeline(b, w, "set j v") })
		})
	}
}

func pipeline(b *testing.B, c *client, line string) {
	const depth = 100
	lines := make([]string, depth)
	for i := range lines {
		lines[i] = line
	}
	for i := 0; i < b.N; i += depth {
		c.send(lines...)
		for range depth {
			c.read()
		}
	}
}

// TestTrackingScripts: a client must be notified of changes of a script's declared keys if the script has read any key.
func TestTrackingScripts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.tracker(""), n.dial()
		for _, name := range []string{"eval", "eval_ro"} {
			c.expect(name+` "return redis.call('ping')" 1 k`, "+PONG")
			other.expect("set k 1", "+OK")
			c.expectPushes()
			c.expect(name+` "return redis.call('get','other')" 1 k`, "(nil)")
			other.expect("set k 2", "+OK")
			c.expectPushes(">[invalidate [k]]")
		}
	})
}

// TestTrackingEviction: a client that tracks must be notified of an evicted key before it gets the reply to its next read.
func TestTrackingEviction(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.tracker(""), n.dial()
		other.expect("config set maxmemory-policy volatile-random", "+OK")
		other.expect("set volatile v ex 1000", "+OK")
		c.expect("get volatile", "v")
		other.expect("set k v", "+OK")
		other.expect("config set maxmemory 1", "+OK")
		if got := c.do("get k"); got != ">[invalidate [volatile]]" {
			t.Errorf("got %s, want %s", got, ">[invalidate [volatile]]")
		}
	})
}

// TestTrackingFlushedOften: if one entry flushes the data many times, a client must receive only the first few invalidations, and
// one for the rest.
func TestTrackingFlushedOften(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, b, other := n.tracker(""), n.tracker("bcast"), n.dial()
		c.do("get k")
		other.expect(`eval "redis.call('set','k','v') for i=1,100 do redis.call('flushall') end redis.call('set','k','v')" 0`, "(nil)")
		flushes := slices.Repeat([]string{">[invalidate (nil)]"}, 10+1)
		c.expectPushes(append([]string{">[invalidate [k]]"}, flushes...)...)
		b.expectPushes(flushes...)
		other.expect("set k w", "+OK")
		c.expectPushes()
		b.expectPushes(">[invalidate [k]]")
	})
}

// TestTrackingExpensive: an entry may spend only a limited time on invalidations. If it changes more keys, clients must learn
// that any key may have changed.
func TestTrackingExpensive(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setEntryBudget(n.srv, 20_000)
		c := n.tracker("")
		b := n.tracker("bcast prefix k")
		own := n.tracker("bcast noloop prefix k")
		other := n.dial()
		const many = `eval "for i=1,%d do redis.call('set','k'..i,'v') end" 0`
		for range 5 { // each of these is a separate entry
			other.do(fmt.Sprintf(many, 10))
			for _, c := range []*client{b, own} {
				if got := c.read(); !strings.HasPrefix(got, ">[invalidate [k1 k10 ") {
					t.Errorf("got %q, want a reply that begins with %q", got, ">[invalidate [k1 k10 ")
				}
			}
		}
		other.do(fmt.Sprintf(many, 1000))
		for _, c := range []*client{c, b, own} {
			c.expectPushes(">[invalidate (nil)]")
		}
		other.expect("set k1 v", "+OK")
		c.expectPushes()
		b.expectPushes(">[invalidate [k1]]")
		own.expectPushes(">[invalidate [k1]]")
	})
}

// TestTrackingNestedPrefixes: searching the prefixes that match a key must count towards the limit of an entry, even if there are
// none.
func TestTrackingNestedPrefixes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setEntryBudget(n.srv, 50_000)
		var clients []*client
		for i := range 100 {
			clients = append(clients, n.tracker("bcast prefix a"+strings.Repeat("b", 1+i)))
		}
		n.dial().do(`eval "for i=1,1000 do redis.call('set','ac'..i,'v') end" 0`)
		for _, c := range clients {
			c.expectPushes(">[invalidate (nil)]")
		}
	})
}

// TestManyPrefixes: the cost of a change must hardly depend on the number and the length of prefixes.
func TestManyPrefixes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setEntryBudget(n.srv, 1_000_000)
		c, other := n.dial(), n.dial()
		c.do("hello 3")
		line := []string{"client", "tracking", "on", "bcast"}
		for i := range 1_000 {
			line = append(line, "prefix", fmt.Sprintf("%05d%s", i, strings.Repeat("p", i)))
		}
		if _, err := io.WriteString(c.conn, request(line...)); err != nil {
			t.Fatal(err)
		}
		c.expectReplies("+OK")
		other.expect(`eval "local k=string.rep('x',1000) for i=1,1000 do redis.call('incr',k) end" 0`, "(nil)")
		other.expect("set 00001pp v", "+OK")
		c.expectPushes(">[invalidate [00001pp]]")
	})
}
