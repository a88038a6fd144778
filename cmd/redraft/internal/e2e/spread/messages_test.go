package spread

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A countedChannel gets the numbers 1, 2, 3 and so on from a script. Each node has a subscriber for it.
type countedChannel struct {
	key  string
	last atomic.Int64 // the highest number that was acknowledged
	got  map[*harness.Node]*atomic.Int64
}

// subscribe starts a subscriber, which checks that it gets the numbers without a gap.
func (c *countedChannel) subscribe(t *harness.T, p *harness.Node, running *sync.WaitGroup) {
	w, got := t.DialWire(p.Addr, 2), new(atomic.Int64)
	w.Expect("SUBSCRIBE numbers", "subscribe")
	_ = w.Conn.SetDeadline(time.Time{})
	c.got[p] = got
	running.Go(func() {
		for w.Out.Reset(); w.Read() == nil; w.Out.Reset() {
			if err := harness.ContainsEach(w.Out.String(), fmt.Sprintf("<%d>", got.Load()+1)); err != nil {
				t.Errorf("%s: %v", p.Name, err)
				return
			}
			got.Add(1)
		}
	})
}

// during publishes through p while change runs. Then it waits until the subscribers of all running nodes have every number.
func (c *countedChannel) during(t *harness.T, p *harness.Node, change func()) {
	const script = "local n = redis.call('INCR', KEYS[1]) redis.call('PUBLISH', 'numbers', '<' .. n .. '>') return n"
	publish := func() {
		answer, _ := p.Ask("EVAL", script, "1", c.key)
		if n, ok := answer.(int64); ok {
			c.last.Store(n)
		}
	}
	var stop atomic.Bool
	var publisher sync.WaitGroup
	publisher.Go(func() {
		for !stop.Load() {
			publish()
			time.Sleep(5 * time.Millisecond)
		}
	})
	change()
	stop.Store(true)
	publisher.Wait()
	publish()
	for node, got := range c.got {
		if !node.Exited() {
			redistest.Eventually(t, "the messages at "+node.Name, func() error { return harness.AtLeast(got.Load(), c.last.Load()) })
		}
	}
}

// TestSubscribersMissNothing: on every node, a subscriber must stay connected and get each message of a script once, while the cluster is
// sharded, a node is drained, and the leader of the script's group is killed.
func TestSubscribersMissNothing(t *testing.T) { harness.AlwaysSimulated(t, testSubscribersMissNothing) }

func testSubscribersMissNothing(t *harness.T) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	c := t.StartUnspread(5)
	channel := &countedChannel{key: "counter", got: map[*harness.Node]*atomic.Int64{}}
	for _, p := range c.Nodes {
		channel.subscribe(t, p, &running)
	}
	c.Spread()
	home := c.Nodes[slices.IndexFunc(c.Nodes, func(p *harness.Node) bool { return p.Addr == c.Owner(channel.key).Leader })]
	members := c.Home(home).Members
	outsider := c.Nodes[slices.IndexFunc(c.Nodes, func(p *harness.Node) bool { return !slices.Contains(members, p.Addr) })]
	follower := c.Nodes[slices.IndexFunc(c.Nodes, func(p *harness.Node) bool { return p != home && slices.Contains(members, p.Addr) })]
	channel.during(t, outsider, func() { c.Drain(follower) })
	channel.during(t, follower, func() {
		time.Sleep(100 * time.Millisecond)
		home.Kill()
		time.Sleep(2 * time.Second)
	})
	if got := follower.Must("GET", channel.key); got != strconv.FormatInt(channel.last.Load(), 10) {
		t.Errorf("the counter is %v, and the last acknowledged number %d", got, channel.last.Load())
	}
}
