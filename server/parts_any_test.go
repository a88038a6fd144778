package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestEveryWriteInParts: no kind of write makes an item of more than 1 MiB, and each keeps its place in a pipeline.
func TestEveryWriteInParts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		entries := leader.cluster.recordEntries()
		for _, n := range []*node{leader, leader.follower()} {
			c, subscriber := n.dial(), n.dial()
			subscriber.do("subscribe news")
			c.write(request("set", "k", "old"), request("set", "k", largeValue, "get"), request("append", "k", "x"),
				request("eval", "return redis.call('append', KEYS[1], ARGV[1])", "1", "k", largeValue), request("strlen", "k"),
				request("rpush", "list", "e"), request("blmove", "list", largeValue, "left", "left", "0"), request("del", largeValue, "k"))
			c.expectReplies("+OK", "old", ":3500001", ":7000001", ":7000001", ":1", "e", ":2")
			c.write(request("publish", "news", largeValue))
			c.read()
			if !strings.Contains(subscriber.read(), largeValue) {
				t.Error("the message has changed")
			}
			subscriber.do("unsubscribe")
			const count = 2000
			c.write(request("multi"), strings.Repeat(request("append", "k", largeValue[:1000]), count),
				request("eval", "return redis.call('strlen', 'k') + 1", "0"), request("exec"))
			c.expectReplies(append([]string{"+OK"}, slices.Repeat([]string{"+QUEUED"}, count+1)...)...)
			if got := c.read(); !strings.HasSuffix(got, ":2000000 :2000001]") {
				t.Errorf("EXEC: %.100s", got)
			}
		}
		expectSmallEntries(t, leader, entries)
	})
}

// expectSmallEntries checks that no entry has had more than 1 MiB, and that no parts are left.
func expectSmallEntries(t testing.TB, leader *node, entries entryLog) {
	t.Helper()
	for _, items := range entries() {
		if size := len(slices.Concat(items...)); size > 1<<20 {
			t.Errorf("an entry has %d bytes", size)
		}
	}
	if left := leader.cluster.m.UploadedBytes(); left != 0 {
		t.Errorf("%d bytes of parts are left", left)
	}
}

// TestWatchDuringParts: only a change of a watched key aborts a transaction, however much happens between its parts.
func TestWatchDuringParts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, c := range []struct {
			proposal     int // the fifth is the last item
			script, want string
		}{
			{2, "for i = 1, 70000 do redis.call('set', i, i) end", ":1"},
			{2, "redis.call('set', 'watched', 1)", ":0"},
			{5, "redis.call('set', 'watched', 1)", ":0"},
		} {
			reached, changed := make(chan struct{}), make(chan struct{})
			n := startIntercepted(t, func(_ *node, proposal int, _ func()) error {
				if proposal == c.proposal {
					close(reached)
					<-changed
				}
				return nil
			})
			client, other := n.dial(), n.dial()
			client.write(request("watch", "watched"), request("multi"), request("set", "k", largeValue), request("exec"))
			<-reached
			other.write(request("eval", c.script+" return 1", "0"))
			other.expectReplies(":1")
			close(changed)
			client.expectReplies("+OK", "+OK", "+QUEUED")
			client.read()
			client.expect("exists k", c.want)
			if left := n.cluster.m.UploadedBytes(); left != 0 {
				t.Errorf("%d bytes of parts are left", left)
			}
		}
	})
}

// TestPartsDuringShortage: a long command is refused only if a short one would be.
func TestPartsDuringShortage(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		for _, n := range []*node{leader, leader.follower()} {
			c := n.dial()
			c.send("config set maxmemory 0", "mset a 1 c 3", "config set maxmemory 1")
			c.expectReplies("+OK", "+OK", "+OK")
			c.write(request("set", "k", largeValue), request("del", "a", largeValue), request("publish", "news", largeValue),
				request("eval", "return redis.call('del', 'c')", "0", largeValue),
				request("eval", "return redis.call('set', 'k', ARGV[1])", "0", largeValue))
			c.expectReplies("-"+errs.OOM, ":1", ":0", ":1")
			if got := c.read(); !strings.HasPrefix(got, "-OOM") {
				t.Errorf("a script that needs memory: %s", got)
			}
			c.expect("dbsize", ":0")
		}
	})
}

func TestLongestWrite(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "max-item-bytes", smallItems).dial()
		const size = 3_500_029
		c.expect(fmt.Sprint("config set max-upload-bytes ", size), "+OK")
		c.write(request("set", "k", largeValue), request("set", "k", largeValue+"x"))
		c.expectReplies("+OK", "-"+errs.TooLong("max-upload-bytes", size+1, size))
		c.expect("config set max-upload-bytes 1gb client-query-buffer-limit 5000000", "+OK")
		c.write(request("multi"), request("set", "k", largeValue))
		c.expectReplies("+OK", "+QUEUED")
		c.write(request("set", "k", largeValue), request("exec"))
		c.expectReplies("-"+errs.TooLong("client-query-buffer-limit", 2*size, 5_000_000), "-"+errs.ExecAbort)
	})
}

// TestLongWritesNeedLevel: while a node may run an earlier version, only RESTORE goes in parts.
func TestLongWritesNeedLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		settings := config.New()
		if err := settings.Set("max-item-bytes", "2mb"); err != nil {
			t.Fatal(err)
		}
		n := startAtLevel(t, settings, fsm.LevelSizes-1)
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		c, restore := n.dial(), largeRestore(t)
		c.write(request("set", "k", largeValue), request("multi"), restore, request("exec"), restore, request("set", "k", largeValue[:2e6]))
		c.expectReplies("-"+errs.ItemLength, "+OK", "-"+errs.ItemLength, "-"+errs.ExecAbort, "+OK", "+OK")
	})
}

// A node that restarts is at a low feature level until it has applied its log. It must not give a valid command a permanent error.
func TestStartingNodeIgnoresItsLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		settings := config.New()
		if err := settings.Set("max-item-bytes", "2mb"); err != nil {
			t.Fatal(err)
		}
		c := startAtLevel(t, settings, 1).dial()
		c.write(request("set", "k", largeValue), request("zrank", "z", "m", "withscore"))
		c.expectReplies("-"+errs.Loading, "-"+errs.Loading)
	})
}

func TestEvictLongName(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		entries := n.cluster.recordEntries()
		c := n.dial()
		c.write(request("set", largeValue, "v"), request("config", "set", "maxmemory-policy", "allkeys-random", "maxmemory", "1"))
		c.expectReplies("+OK", "+OK")
		redistest.Eventually(t, "the eviction", func() bool { return c.do("dbsize") == ":0" })
		expectSmallEntries(t, n, entries)
	})
}

// TestClientEndsDuringParts: the write of a client that is killed leaves no parts. That of a client that has left is applied, as in Redis.
func TestClientEndsDuringParts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		part   int
		killed bool
		want   string
	}{{1, true, ":0"}, {2, true, ":0"}, {4, true, ":0"}, {1, false, ":3500000"}} {
		simulate(t, func(t testing.TB) {
			reached, ended := make(chan struct{}), make(chan struct{})
			n := startIntercepted(t, func(_ *node, proposal int, apply func()) error {
				if proposal != c.part {
					return nil
				}
				apply()
				close(reached)
				<-ended
				return &clusterError{unknown: true}
			})
			client, admin := n.dial(), n.dial()
			client.write(request("set", "k", largeValue))
			<-reached
			if c.killed {
				admin.expect("client kill type normal", ":1")
			}
			_ = client.conn.Close()
			close(ended)
			time.Sleep(time.Second)
			admin.expect("strlen k", c.want)
			if left := n.cluster.m.UploadedBytes(); left != 0 {
				t.Errorf("%+v: %d bytes of parts are left", c, left)
			}
		})
	}
}
