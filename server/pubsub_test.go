package server

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestPubsubRandom sends random commands about subscriptions to redraft and to redis-server over several connections. It compares
// the replies, the number of receivers, and the messages that each connection gets.
func TestPubsubRandom(t *testing.T) {
	t.Parallel()
	theirs := redistest.StartTCP(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	n := start(t)
	const connections = 4
	var us, them [connections]*client
	for i := range us {
		us[i], them[i] = n.dial(), dialAddr(t, theirs)
		us[i].do("hello 3")
		them[i].do("hello 3")
	}
	rounds := randomRounds(500, 3000)
	var history []string
	for range rounds {
		i, line := rnd.IntN(connections), pubsubLine(rnd)
		history = append(history, fmt.Sprintf("%d> %s", i, line))
		us[i].send(line)
		them[i].send(line)
		for k := range us { // the sender comes first, because its mark shows that the command is complete
			j := (i + k) % connections
			if a, b := us[j].upTo("mark"), them[j].upTo("mark"); a != b {
				t.Fatalf("after\n%s\nconnection %d received\n%s\nfrom redraft, and from redis-server\n%s",
					strings.Join(history[max(0, len(history)-40):], "\n"), j, a, b)
			}
		}
	}
}

// pubsubLine returns a random command.
func pubsubLine(rnd *rand.Rand) string {
	name := func() string { return []string{"a", "b", "ab"}[rnd.IntN(3)] }
	pattern := func() string { return []string{"a", "a*", "?b", "*"}[rnd.IntN(4)] }
	return []func() string{
		func() string { return "SUBSCRIBE " + name() },
		func() string { return "SUBSCRIBE " + name() + " " + name() },
		func() string { return "PSUBSCRIBE " + pattern() },
		func() string { return "PSUBSCRIBE " + pattern() + " " + pattern() },
		func() string { return "SSUBSCRIBE " + name() },
		func() string { return "UNSUBSCRIBE " + name() },
		func() string { return "PUNSUBSCRIBE " + pattern() + " " + pattern() },
		func() string { return "SUNSUBSCRIBE " + name() },
		func() string { return "PUBLISH " + name() + " x" },
		func() string { return "PUBLISH " + name() + " y" },
		func() string { return "SPUBLISH " + name() + " z" },
		func() string { return "PUBSUB NUMSUB a b ab" },
		func() string { return "PUBSUB SHARDNUMSUB a b ab" },
		func() string { return "PUBSUB NUMPAT" },
		func() string { return "PING x" },
	}[rnd.IntN(15)]()
}

// upTo sends an ECHO of mark, and returns everything that arrives before its reply. The lines are sorted, because the order of
// messages for several patterns, and of messages and the sender's own reply, may differ between servers.
func (c *client) upTo(mark string) string {
	c.t.Helper()
	c.send("echo " + mark)
	var lines []string
	for line := c.read(); line != mark; line = c.read() {
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// TestPublishToOneself: a message that a client publishes to itself must arrive after the reply, and after the reply to EXEC if
// it was published in a transaction.
func TestPublishToOneself(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.do("hello 3")
		c.do("subscribe c")
		c.expect("publish c 1", ":1")
		c.expect("multi", ">[message c 1]")
		c.expectReplies("+OK")
		c.expect("publish c 2", "+QUEUED")
		c.expect("publish c 3", "+QUEUED")
		c.expect("exec", "[:1 :1]")
		c.expectReplies(">[message c 2]", ">[message c 3]")
	})
}

// TestSubscribeInTransaction: a subscription must get the messages of the commands after it, and none if the transaction does not run.
func TestSubscribeInTransaction(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		exec := func(c *client, want string, queue ...string) {
			t.Helper()
			c.expect("multi", "+OK")
			for _, line := range queue {
				c.expect(line, "+QUEUED")
			}
			c.expect("exec", want)
		}
		c, other := n.dial(), leader.dial()
		c.do("hello 3")
		c.do("subscribe old")
		exec(c, "[>[subscribe a :2] >[psubscribe b* :3] :1 :1 :1]", "subscribe a", "psubscribe b*", "publish a 1", "publish old 2", "publish b 3")
		c.expectReplies(">[message a 1]", ">[message old 2]", ">[pmessage b* b 3]")
		other.expect("publish a 4", ":1")
		c.expectReplies(">[message a 4]")

		exec(c, "[>[subscribe a :3] :1]", "subscribe a", "publish a once")
		c.expectReplies(">[message a once]")
		exec(c, "[:0 >[subscribe late :4] :0]", "publish late 1", "subscribe late", "exists key")

		c.expect("watch key", "+OK")
		other.expect("set key 1", "+OK")
		c.expect("multi", "+OK")
		c.expect("subscribe never", "+QUEUED")
		c.expect("publish never 1", "+QUEUED")
		c.do("exec")
		other.expect("publish never 2", ":0")
		c.expect("ping", "+PONG")
	})
}

// TestSubscribeOnFollower: subscribers of a follower must receive what is published on the leader. SUBSCRIBE must wait until the
// follower has applied everything that was published before, but not forever.
func TestSubscribeOnFollower(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		const patience = time.Second // for which SUBSCRIBE waits for a leader
		c, p, observer := f.dial(), n.dial(), f.dial()
		observer.expect("ping", "+PONG")
		f.cluster.failReads(&clusterError{})
		c.send("subscribe c")
		time.Sleep(50 * time.Millisecond)
		if observer.infoNumber("stats", "pubsub_channels") != 0 {
			t.Error("the client was subscribed before the follower knew what was published")
		}
		f.cluster.failReads(nil)
		c.expectReplies("[subscribe c :1]")
		p.expect("publish c hello", ":1")
		c.expectReplies("[message c hello]")
		f.cluster.failReads(&clusterError{})
		began := time.Now()
		c.expect("subscribe d", "[subscribe d :2]")
		if took := time.Since(began); took < patience*9/10 || redistest.TooSlow(took, 10*patience) {
			t.Errorf("without a leader, SUBSCRIBE took %v, want about %v", took, patience)
		}
		// PUBLISH on a follower is forwarded to the leader, and returns the number of subscribers on both nodes.
		leading, sends := n.dial(), f.dial()
		leading.do("subscribe c")
		f.cluster.failReads(nil)
		sends.expect("publish c again", ":2")
		for _, subscriber := range []*client{c, leading} {
			subscriber.expectReplies("[message c again]")
		}
		sends.expect("config set replica-writes readonly", "+OK")
		sends.expect("publish c x", "-"+errs.ReadOnly)
	})
}

// TestOldMessagesAreNotDelivered: a node must not deliver messages and events of the entries that it applies to catch up. While it is
// loading, clients cannot subscribe. It must deliver all later ones, even if a leader has replaced the end of the log that it started with.
func TestOldMessagesAreNotDelivered(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t, "notify-keyspace-events", "KEA")
		c := n.dial()
		c.expect("subscribe c", "-"+errs.Loading)
		c.expect("publish c x", "-"+errs.Loading)
		last := n.applied() + 5
		n.cluster.changeStatus(func(s *Status) { s.LastIndex = last })
		n.srv.Attach(n.cluster)
		c.send("psubscribe *")
		n.replay(logitem.Append(nil, 0, bytes.Fields([]byte("publish c old"))))
		n.replay(logitem.Append(nil, 0, bytes.Fields([]byte("set old v"))))
		n.srv.Ready()
		c.expectReplies("[psubscribe * :1]")
		p := n.dial()
		p.do("publish c 6") // its index is below the last one at the start
		p.do("publish c 7")
		p.expect("set k v", "+OK")
		c.expectReplies("[pmessage * c 6]", "[pmessage * c 7]", "[pmessage * __keyspace@0__:k set]", "[pmessage * __keyevent@0__:set k]")
	})
}

// TestSnapshotDisconnects: a node that installs a snapshot has missed the messages before it. It must disconnect its subscribers,
// so that they subscribe again.
func TestSnapshotDisconnects(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		subscribers := []*client{n.dial(), n.dial(), n.dial()}
		subscribers[0].do("subscribe c")
		subscribers[1].do("psubscribe c")
		subscribers[2].do("ssubscribe c")
		c := n.dial()
		c.expect("set k v", "+OK")
		write, release, err := n.cluster.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		var file bytes.Buffer
		if err := write(&file); err != nil {
			t.Fatal(err)
		}
		release()
		if err := n.cluster.m.Restore(&file); err != nil {
			t.Fatal(err)
		}
		for _, s := range subscribers {
			s.expectClosed()
		}
		c.expect("get k", "v")
		redistest.Eventually(t, "all subscriptions to be removed", func() bool {
			f := c.info("stats")
			return f["pubsub_channels"] == "0" && f["pubsub_patterns"] == "0" && f["pubsubshard_channels"] == "0"
		})
		c.expect("publish c x", ":0")
	})
}

// TestSubscribersComeAndGo: a subscriber that disconnects must no longer count. An idle subscriber must not be disconnected
// because of the parameter timeout.
func TestSubscribersComeAndGo(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		stays, goes, p := n.dial(), n.dial(), n.dial()
		for _, c := range []*client{stays, goes} {
			c.do("subscribe c d")
			c.read()
			c.do("psubscribe *")
			c.do("ssubscribe c")
		}
		p.expect("pubsub numsub c d", "[c :2 d :2]")
		info := p.do("info stats")
		for _, field := range []string{"pubsub_channels:2", "pubsub_patterns:1", "pubsubshard_channels:1"} {
			if !strings.Contains(info, field+"\r\n") {
				t.Errorf("INFO stats lacks the field %s", field)
			}
		}
		_ = goes.conn.Close()
		redistest.Eventually(t, "one subscriber to be left", func() bool { return p.do("pubsub numsub c") == "[c :1]" })
		p.expect("config set timeout 1", "+OK")
		p.expectClosed()
		stays.expect("ping", "[pong ]")
	})
}

// TestChannelNames: a channel name can contain any bytes, be empty, or be long. Later commands of the client must not change it.
func TestChannelNames(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, p := n.dial(), n.dial()
		long := strings.Repeat("n", 1<<16)
		c.expect(`subscribe "" "\x00\r\n" `+long, "[subscribe  :1]")
		c.read()
		c.read()
		c.do("ping " + strings.Repeat("z", 1<<17))
		p.expect(`publish "\x00\r\n" "\r\n"`, ":1")
		c.expectReplies("[message \x00\r\n \r\n]")
		p.expect("publish "+long+" x", ":1")
		p.expect(`publish "" x`, ":1")
		p.expect("pubsub channels n*", "["+long+"]")
	})
}

// TestExpensivePatterns: an entry may spend only a limited time on comparing channels with patterns. Clients that may have missed
// a message because of this must be disconnected, and all others must get it.
func TestExpensivePatterns(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setEntryBudget(n.srv, 14_000)
		patterns, channels, sends := n.dial(), n.dial(), n.dial()
		long := strings.Repeat("a", 1000)
		channels.do("subscribe " + long)
		for i := range 4 {
			patterns.do(fmt.Sprintf("psubscribe *a*b%d", i))
		}
		for range 5 { // each of these is a separate entry
			sends.expect("publish "+long+" 1", ":1")
		}
		patterns.do("psubscribe a*")
		sends.expect("publish "+long+" 2", ":2")
		patterns.expectReplies("[pmessage a* " + long + " 2]")
		sends.do("multi") // the transaction is a single entry
		for range 5 {
			sends.do("publish " + long + " 3")
		}
		if got := sends.do("exec"); !strings.HasPrefix(got, "[:2 ") || !strings.HasSuffix(got, " :1]") {
			t.Errorf("EXEC returned %s, want 2 receivers for the first message and 1 for the last", got)
		}
		_, _ = io.Copy(io.Discard, patterns.in) // until the client is disconnected
		sends.expect("pubsub numpat", ":0")
		for range 6 {
			channels.read()
		}
		for range 5 {
			channels.expectReplies("[message " + long + " 3]")
		}
	})
}

// TestExpensiveMessages: the number of messages, of their receivers and of their bytes must count towards the limit of an entry,
// too.
func TestExpensiveMessages(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		subscribe []string // what each of the ten clients sends
		message   string
		times     int
	}{
		"members":  {[]string{"subscribe c"}, "m", 100},
		"bytes":    {[]string{"subscribe c"}, strings.Repeat("m", 20_000), 1},
		"patterns": {[]string{"psubscribe c", "psubscribe c*", "psubscribe *c", "psubscribe ?"}, strings.Repeat("m", 5_000), 1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n := start(t)
				setEntryBudget(n.srv, 25_000)
				other, sends := n.dial(), n.dial()
				other.do("ssubscribe c")
				var clients []*client
				for range 10 {
					c := n.dial()
					for _, line := range test.subscribe {
						c.do(line)
					}
					clients = append(clients, c)
				}
				for range 10 { // each of these is a separate entry
					sends.expect("publish c 1", fmt.Sprint(":", 10*len(test.subscribe)))
				}
				sends.do("multi")
				for range test.times {
					sends.do("publish c " + test.message)
				}
				// The messages are delivered when the transaction can no longer be rolled back, so its replies count all subscribers.
				receivers := slices.Repeat([]string{fmt.Sprint(":", 10*len(test.subscribe))}, test.times)
				if got := sends.do("exec"); got != fmt.Sprint(receivers) && name != "patterns" {
					t.Errorf("EXEC returned %s, want %s", got, receivers)
				}
				for _, c := range clients {
					_, _ = io.Copy(io.Discard, c.in) // until the client is disconnected
				}
				sends.expect("spublish c 2", ":1")
				other.read()
			})
		})
	}
}

// TestExpensivePattern: comparing a channel with one pattern can take time in proportion to the product of their lengths, here
// several minutes. The comparison must stop at the limit.
func TestExpensivePattern(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setEntryBudget(n.srv, 5_000_000)
		c, other, sends := n.dial(), n.dial(), n.dial()
		long := strings.Repeat("a", 1<<20)
		c.do("psubscribe *" + long[:1<<19] + "b")
		other.do("subscribe " + long)
		sends.expect("publish "+long+" 1", ":1")
		_, _ = io.Copy(io.Discard, c.in)
		other.read()
	})
}

// TestListingWithExpensivePattern: PUBSUB CHANNELS must return an error for a pattern whose comparison would take minutes.
func TestListingWithExpensivePattern(t *testing.T) {
	// Not parallel: with the race detector, one command computes for a good part of clientTimeout.
	simulate(t, func(t testing.TB) {
		n := start(t)
		long := strings.Repeat("a", 1<<20)
		n.dial().do("subscribe " + long)
		c := n.dial()
		c.expect("pubsub channels *"+long[:1<<19]+"b", "-"+errs.PatternTooSlow(1<<19+2, 1))
		c.expect("pubsub channels a*", "["+long+"]")
	})
}
