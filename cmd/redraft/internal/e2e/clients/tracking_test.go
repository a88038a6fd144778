package clients

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestTracking: clients of a follower cache what they read there, while other clients write on the leader. Then the leader is
// killed. The caches must never keep outdated values.
func TestTracking(t *testing.T) { harness.Simulated(t, testTracking) }

func testTracking(t *harness.T) {
	nodes := t.StartCluster(3)
	lead := harness.Leader(t, nodes)
	follower, third := nodes[(lead+1)%3], nodes[(lead+2)%3]
	cache := newCache(t, follower, "ON")
	loop := newCache(t, follower, "ON", "BCAST", "NOLOOP", "PREFIX", "loop:")
	old := newRESP2Cache(t, follower)

	nodes[lead].Must("SET", "key", "1")
	cache.awaitValue("key", "1")
	nodes[lead].Must("SET", "key", "2")
	cache.awaitPush("key")
	old.data.Do("GET", "key")
	third.Must("SET", "key", "3")
	if got := old.nextInvalidation(); !strings.Contains(got, "__redis__:invalidate") || !strings.Contains(got, "key") {
		t.Errorf("the RESP2 client received %q, want an invalidation of key", got)
	}
	// The follower forwards this write with the id of the client, so the client must not be notified of it.
	loop.w.Do("SET", "loop:mine", "1")
	nodes[lead].Must("SET", "loop:other", "1")
	if got := loop.push(); strings.Contains(got, "mine") || !strings.Contains(got, "other") {
		t.Errorf("the client with NOLOOP received %q, want only the key of the other client", got)
	}

	done, stopped := make(chan struct{}), make(chan int)
	go increment([]*harness.Node{follower, third}, done, stopped)
	until := time.Now().Add(500 * time.Millisecond)
	for killed := false; time.Now().Before(until) || !killed; cache.read("counter") {
		if !killed && time.Now().After(until) {
			nodes[lead].Kill()
			killed = true
			until = time.Now().Add(3 * time.Second)
		}
	}
	harness.Leader(t, []*harness.Node{follower, third})
	before := cache.pushes
	redistest.Eventually(t, "invalidations under the new leader", func() error {
		cache.read("counter")
		if cache.pushes < before+3 {
			return errors.New("too few invalidations")
		}
		return nil
	})
	close(done)
	if n := <-stopped; n == 0 {
		t.Error("no increment succeeded")
	}
	third.Must("SET", "loop:end", "1")
	for got := loop.push(); !strings.Contains(got, "loop:end"); got = loop.push() {
	}
	// The follower has applied the last increment, so it has sent the invalidation before this PING's reply.
	cache.ping()
	now := fmt.Sprint(follower.Must("GET", "counter"))
	if kept, is := cache.kept["counter"]; is && kept != now {
		t.Errorf("the counter is cached as %s, but is %s", kept, now)
	}
	t.Logf("the counter is %s, after %d invalidations", now, cache.pushes)
}

// increment increments a counter through the nodes in turn until done is closed. Then it sends the number of successful
// increments to stopped.
func increment(nodes []*harness.Node, done chan struct{}, stopped chan int) {
	n := 0
	for i := 0; ; i++ {
		select {
		case <-done:
			stopped <- n
			return
		default:
		}
		if _, err := nodes[i%len(nodes)].Ask("INCR", "counter"); err == nil {
			n++
		} else {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// cache is a client with RESP3 that caches what it has read until it receives an invalidation.
type cache struct {
	t      *harness.T
	w      *harness.Wire
	kept   map[string]string
	pushes int
	number int
}

func newCache(t *harness.T, p *harness.Node, options ...string) *cache {
	t.Helper()
	c := &cache{t: t, w: t.DialWire(p.Addr, 3), kept: map[string]string{}}
	if got := c.w.Do(append([]string{"CLIENT", "TRACKING"}, options...)...); got != "+OK\n" {
		t.Fatalf("CLIENT TRACKING: %s", got)
	}
	return c
}

// do sends a command and returns its reply. It also processes the invalidations that arrive before the reply.
func (c *cache) do(words ...string) string {
	reply := c.w.Do(words...)
	for strings.HasPrefix(reply, ">") {
		c.forget(reply)
		reply = c.next()
	}
	return strings.Trim(reply, "\"+\n")
}

func (c *cache) next() string {
	c.t.Helper()
	c.w.Out.Reset()
	if err := c.w.Read(); err != nil {
		c.t.Fatal(err)
	}
	return c.w.Out.String()
}

func (c *cache) forget(push string) {
	c.pushes++
	for key := range c.kept {
		if strings.Contains(push, strconv.Quote(key)) {
			delete(c.kept, key)
		}
	}
}

// read returns the value of a key from the cache, or otherwise from the node. It first sends a PING, to receive pending invalidations.
func (c *cache) read(key string) string {
	c.ping()
	if _, kept := c.kept[key]; !kept {
		value := c.do("GET", key)
		c.kept[key] = value
	}
	return c.kept[key]
}

func (c *cache) ping() {
	c.number++
	mark := fmt.Sprint("mark", c.number)
	if got := c.do("PING", mark); got != mark {
		c.t.Fatalf("PING %s returned %q", mark, got)
	}
}

// push waits for the next push message.
func (c *cache) push() string {
	c.t.Helper()
	got := c.next()
	if !strings.HasPrefix(got, ">") {
		c.t.Fatalf("got %q, want a push message", got)
	}
	c.forget(got)
	return got
}

func (c *cache) awaitValue(key, value string) {
	c.t.Helper()
	redistest.Eventually(c.t, "the value of "+key, func() error {
		if got := c.read(key); got != value {
			return errors.New(got)
		}
		return nil
	})
}

// awaitPush waits until the cache receives an invalidation of a key that it contains.
func (c *cache) awaitPush(key string) {
	c.t.Helper()
	for _, kept := c.kept[key]; kept; _, kept = c.kept[key] {
		c.push()
	}
}

// resp2Cache is a client with RESP2, which receives invalidations on a second connection.
type resp2Cache struct{ data, invalidations *harness.Wire }

func newRESP2Cache(t *harness.T, p *harness.Node) resp2Cache {
	t.Helper()
	c := resp2Cache{t.DialWire(p.Addr, 2), t.DialWire(p.Addr, 2)}
	id := strings.Trim(c.invalidations.Do("CLIENT", "ID"), ":\n")
	c.invalidations.Do("SUBSCRIBE", "__redis__:invalidate")
	if got := c.data.Do("CLIENT", "TRACKING", "ON", "REDIRECT", id); got != "+OK\n" {
		t.Fatalf("CLIENT TRACKING: %s", got)
	}
	return c
}

func (c resp2Cache) nextInvalidation() string {
	c.invalidations.Out.Reset()
	if err := c.invalidations.Read(); err != nil {
		c.invalidations.T.Fatal(err)
	}
	return c.invalidations.Out.String()
}
