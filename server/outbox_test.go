package server

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestPushesAndReplies: a client reads a key again and again, and receives a message for each change of the key. The message
// about a change must not arrive before a reply that was made before the change.
func TestPushesAndReplies(t *testing.T) {
	t.Parallel()
	n := start(t, "notify-keyspace-events", "K$")
	changes := 2000
	if testing.Short() {
		changes = 300
	}
	writer, c := n.dial(), n.dial()
	writer.expect("set k 0", "+OK")
	c.do("hello 3")
	c.expect("subscribe __keyspace@0__:k", ">[subscribe __keyspace@0__:k :1]")
	var wait sync.WaitGroup
	wait.Go(func() {
		for i := 1; i <= changes; i++ {
			if got := writer.do(fmt.Sprintf("set k %d", i)); got != "+OK" {
				t.Errorf("got %s, want %s", got, "+OK")
			}
		}
	})
	received, between := 0, 0
	var batch []string
	for range 50 { // the commands in between prevent that consecutive reads share one lock
		batch = append(batch, "get k", "echo x", "mget k", "ping")
	}
	for received < changes {
		c.send(batch...)
		for replies := 0; replies < len(batch); {
			line := c.read()
			if strings.HasPrefix(line, ">") {
				received++
				if replies > 0 {
					between++
				}
				continue
			}
			replies++
			if v, err := strconv.Atoi(strings.Trim(line, "[]")); err == nil && v < received {
				t.Fatalf("a reply with the value %d arrived after the messages about %d changes", v, received)
			}
		}
	}
	wait.Wait()
	t.Logf("%d of %d pushes arrived between the replies of a batch", between, changes)
}

// TestSubscriberThatDoesNotRead: a subscriber that does not read must be disconnected when its output exceeds the limit for its
// class. Meanwhile, other subscribers must receive their messages.
func TestSubscriberThatDoesNotRead(t *testing.T) {
	t.Parallel()
	for _, limit := range []string{"pubsub 500kb 0 0", "pubsub 0 300kb 1"} {
		t.Run(limit, func(t *testing.T) {
			n := start(t, "client-output-buffer-limit", limit+" normal 20kb 20kb 1")
			mute, reader, p := n.dial(), n.dial(), n.dial()
			for _, c := range []*client{mute, reader} {
				c.expect("subscribe c", "[subscribe c :1]")
			}
			message := strings.Repeat("x", 100<<10)
			for range 200 { // more than fits into the buffers of the operating system
				p.do("publish c " + message)
				if got := reader.read(); got != "[message c "+message+"]" {
					t.Fatalf("the other subscriber received %.80s…", got)
				}
				if p.do("pubsub numsub c") == "[c :1]" {
					break
				}
			}
			redistest.Eventually(t, "the subscriber that does not read to be disconnected", func() bool { return p.do("pubsub numsub c") == "[c :1]" })
			p.expect("publish c x", ":1")
			reader.expect("ping", "[message c x]")
		})
	}
}

// TestLimitsByClass: the output limits for normal clients and for subscribers must be independent.
func TestLimitsByClass(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "client-output-buffer-limit", "normal 50kb 0 0 pubsub 1mb 0 0")
		c, p := n.dial(), n.dial()
		big := strings.Repeat("x", 60<<10)
		c.do("hello 3")
		c.do("subscribe c")
		p.expect("publish c "+big, ":1")
		if got := c.read(); got != ">[message c "+big+"]" {
			t.Errorf("the subscriber received %.80s…", got)
		}
		p.expect("config set client-output-buffer-limit 'pubsub 50kb 0 0'", "+OK")
		p.expect("config get client-output-buffer-limit", "[client-output-buffer-limit normal 51200 0 0 slave 268435456 67108864 60 pubsub 51200 0 0]")
		p.expect("publish c "+big, ":1")
		c.expectClosed()
		p.expect("config set client-output-buffer-limit 'replica 1 1 1'", "+OK")
		p.expect("config set client-output-buffer-limit ''", "+OK")
	})
}

// TestPushToBlockedClient: a message must reach a client at once while it waits in a blocking command, even after CLIENT REPLY
// OFF.
func TestPushToBlockedClient(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		for _, silent := range []bool{false, true} {
			c, p := n.dial(), n.dial()
			c.do("hello 3")
			c.do("subscribe c")
			if silent {
				c.send("client reply off")
			}
			c.send("blpop list 0")
			redistest.Eventually(t, "a blocked client", func() bool { return blockedCount(n.srv) == 1 })
			p.expect("publish c hello", ":1")
			c.expectReplies(">[message c hello]")
			p.expect("rpush list a", ":1")
			if !silent {
				c.expectReplies("[list a]")
			}
			redistest.Eventually(t, "no blocked client", func() bool { return blockedCount(n.srv) == 0 })
			p.expect("publish c bye", ":1")
			c.expectReplies(">[message c bye]")
			c.send("unsubscribe")
			c.expectReplies(">[unsubscribe c :0]")
		}
	})
}
