package peers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testCluster connects the nodes of a test.
type testCluster struct {
	t     *testing.T
	mu    sync.Mutex
	nodes map[string]*testNode
	fault func(from, to string) error // returns an error if a request, or its answer, is to be lost; nil for none
}

// testNode is a node with subscribers.
type testNode struct {
	*Exchange
	cluster *testCluster
	id      string
	ctx     context.Context // ends with stop
	stop    func()
}

type silentClient struct{}

func (silentClient) Push(*push.Message) {}
func (silentClient) Disconnect()        {}

func newTestCluster(t *testing.T, ids ...string) *testCluster {
	c := &testCluster{t: t, nodes: map[string]*testNode{}}
	for _, id := range ids {
		c.nodes[id] = nil
	}
	for _, id := range ids {
		c.start(id)
	}
	for _, n := range c.nodes {
		n.connected(t)
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			n.stop()
		}
	})
	return c
}

// start starts a node, or starts it again without its subscribers.
func (c *testCluster) start(id string) *testNode {
	log := slog.New(slog.DiscardHandler)
	n := &testNode{Exchange: New(pubsub.NewHub(log), log), cluster: c, id: id}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	n.ctx, n.stop = ctx, func() { cancel(); running.Wait() }
	c.mu.Lock()
	c.nodes[id] = n
	c.mu.Unlock()
	running.Go(func() { n.Run(ctx, n) })
	return n
}

// connected waits until the node knows the subscriptions of all others.
func (n *testNode) connected(t *testing.T) {
	t.Helper()
	redistest.Eventually(t, "node "+n.id+" to know the others", func() bool {
		peers := *n.peers.Load()
		return len(peers) > 0 && !slices.ContainsFunc(peers, func(p *peer) bool { return p.heard.Load() == nil })
	})
}

func (n *testNode) Others() (ids []string) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	for id := range n.cluster.nodes {
		if id != n.id {
			ids = append(ids, id)
		}
	}
	return ids
}

func (n *testNode) Ask(ctx context.Context, id string, request []byte) ([]byte, error) {
	n.cluster.mu.Lock()
	to, fault := n.cluster.nodes[id], n.cluster.fault
	n.cluster.mu.Unlock()
	if to == nil {
		return nil, errors.New("the node is down")
	}
	if fault != nil {
		if err := fault(n.id, id); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(to.ctx, cancel)() // the connection breaks
	if fault != nil && rand.IntN(8) == 0 {    // the request arrives once more, later
		context.AfterFunc(ctx, func() {
			late, cancel := context.WithTimeout(to.ctx, time.Millisecond)
			defer cancel()
			_, _ = to.Answer(late, n.id, request)
		})
	}
	answer, err := to.Answer(ctx, n.id, request)
	if err == nil && fault != nil {
		err = fault(n.id, id)
	}
	return answer, err
}

// subscribe subscribes a new client, and waits until the other nodes know of it.
func (n *testNode) subscribe(kind pubsub.Kind, names ...string) *pubsub.Subscriber {
	s := pubsub.NewSubscriber(silentClient{})
	for _, name := range names {
		n.hub.Subscribe(s, kind, name, func() {})
	}
	n.awaitAcknowledged()
	return s
}

func (n *testNode) awaitAcknowledged() {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	n.AwaitAcknowledged(ctx)
}

func (n *testNode) receivers(channel string) int {
	return n.Receivers(fsm.Publication{Channel: []byte(channel)}, push.NewBudget(func() uint64 { return 1 }), nil)
}

// TestCounts: when a subscription has begun or ended, all nodes must count it at once.
func TestCounts(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "a", "b", "c")
	a, b, third := c.nodes["a"], c.nodes["b"], c.nodes["c"]
	one := a.subscribe(pubsub.Channel, "news", "sport")
	b.subscribe(pubsub.Channel, "news")
	b.subscribe(pubsub.Pattern, "n*", "*")
	b.subscribe(pubsub.ShardChannel, "news")
	for n, want := range map[*testNode]int{a: 3, b: 1, third: 4} {
		if got := n.receivers("news"); got != want {
			t.Errorf("node %s counts %d receivers at other nodes, want %d", n.id, got, want)
		}
	}
	if got := third.Receivers(fsm.Publication{Channel: []byte("news"), Shard: true}, nil, nil); got != 1 {
		t.Errorf("a shard channel has %d receivers, want 1", got)
	}
	names, _ := pubsub.Matching(third.AppendNames(nil, pubsub.Channel), nil)
	if !slices.Equal(names, []string{"news", "sport"}) || third.Subscribers(pubsub.Channel, []byte("news")) != 2 {
		t.Errorf("the third node knows the channels %q", names)
	}
	a.hub.UnsubscribeAll(one)
	a.awaitAcknowledged()
	if got := third.receivers("news"); got != 3 {
		t.Errorf("after a subscriber has left, there are %d receivers, want 3", got)
	}
}

// TestDown: the subscribers of a node that is down must not count, and nobody may wait for it. When it is up again, its new
// subscribers must count.
func TestDown(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "a", "b")
	a, b := c.nodes["a"], c.nodes["b"]
	b.subscribe(pubsub.Channel, "news")
	if got := a.receivers("news"); got != 1 {
		t.Fatalf("there are %d receivers, want 1", got)
	}
	c.mu.Lock()
	c.nodes["b"] = nil
	c.mu.Unlock()
	b.stop()
	redistest.Eventually(t, "the subscriber not to count", func() bool { return a.receivers("news") == 0 })
	a.subscribe(pubsub.Channel, "news")
	b = c.start("b")
	b.connected(t)
	b.subscribe(pubsub.Channel, "news", "new")
	if a.receivers("news") != 1 || a.receivers("new") != 1 {
		t.Errorf("after the restart there are %d and %d receivers, want 1 and 1", a.receivers("news"), a.receivers("new"))
	}
	if got := b.receivers("news"); got != 1 {
		t.Errorf("the node that was started again counts %d receivers, want 1", got)
	}
}

// TestSilentNode: a node that does not acknowledge changes holds up the first client, until its deadline, and then nobody until it
// answers again.
func TestSilentNode(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "a", "b")
	a, b := c.nodes["a"], c.nodes["b"]
	a.subscribe(pubsub.Channel, "x")
	paused := make(chan struct{})
	c.mu.Lock()
	c.fault = func(from, _ string) error {
		if from == "b" {
			<-paused
		}
		return nil
	}
	c.mu.Unlock()
	s := pubsub.NewSubscriber(silentClient{})
	a.hub.Subscribe(s, pubsub.Channel, "news", func() {})
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	a.AwaitAcknowledged(ctx)
	if ctx.Err() == nil {
		t.Error("AwaitAcknowledged did not wait for a node that has not acknowledged the change")
	}
	a.subscribe(pubsub.Channel, "news")      // would take 30 s
	if got := b.receivers("news"); got > 1 { // the first change has answered the request that was open
		t.Errorf("the paused node knows of %d subscribers", got)
	}
	close(paused)
	redistest.Eventually(t, "the node to catch up", func() bool { return b.receivers("news") == 2 })
}

// TestLostMessages: whatever is lost, or arrives twice, each node must know the subscriptions of the others in the end.
func TestLostMessages(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	ids := []string{"a", "b", "c"}
	c := newTestCluster(t, ids...)
	c.mu.Lock()
	c.fault = func(string, string) error {
		if rand.IntN(4) == 0 {
			return errors.New("lost")
		}
		return nil
	}
	c.mu.Unlock()
	subscribers := map[string][]*pubsub.Subscriber{}
	for range 2000 {
		id := ids[rnd.IntN(len(ids))]
		n := c.nodes[id]
		kind := pubsub.Kind(rnd.IntN(int(pubsub.Kinds)))
		name := fmt.Sprint("n", rnd.IntN(50))
		if list := subscribers[id]; len(list) > 0 && rnd.IntN(3) == 0 {
			n.hub.UnsubscribeAll(list[0])
			subscribers[id] = list[1:]
			continue
		}
		s := pubsub.NewSubscriber(silentClient{})
		n.hub.Subscribe(s, kind, name, func() {})
		subscribers[id] = append(subscribers[id], s)
	}
	c.mu.Lock()
	c.fault = nil
	c.mu.Unlock()
	for _, id := range ids {
		for _, other := range ids {
			if other != id {
				redistest.Eventually(t, id+" to know the subscriptions of "+other, func() bool {
					s := c.nodes[id].peer(other).heard.Load()
					return s != nil && describe(s.appendNames, s.subscribers) == describe(c.nodes[other].names, c.nodes[other].hub.Subscribers)
				})
			}
		}
	}
}

func (n *testNode) names(names []string, kind pubsub.Kind) []string {
	return append(names, n.hub.Names(kind)...)
}

// describe returns all topics with their numbers of subscribers.
func describe(names func([]string, pubsub.Kind) []string, subscribers func(pubsub.Kind, []byte) int) string {
	var lines []string
	for kind := range pubsub.Kinds {
		for _, name := range names(nil, kind) {
			lines = append(lines, fmt.Sprint(kind, name, ":", subscribers(kind, []byte(name))))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

// TestManyTopics: topics that need many answers must all arrive, in place of what was known before.
func TestManyTopics(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "a", "b")
	a, b := c.nodes["a"], c.nodes["b"]
	var names []string
	for i := range 20_000 {
		names = append(names, fmt.Sprintf("a channel with a name of some length %d", i))
	}
	a.subscribe(pubsub.Channel, append(names, strings.Repeat("x", maxNameBytes+1))...)
	if got := len(b.AppendNames(nil, pubsub.Channel)); got != len(names) {
		t.Errorf("the other node knows %d channels, want %d", got, len(names))
	}
	p := a.peer("b")
	p.told.mu.Lock()
	p.told.forget()
	p.told.mu.Unlock()
	a.subscribe(pubsub.Channel, names[0])
	if got := len(b.AppendNames(nil, pubsub.Channel)); got != len(names) || b.receivers(names[0]) != 2 {
		t.Errorf("after all topics were told again, the other node knows %d channels, want %d", got, len(names))
	}
}

// TestMessages checks the bytes of the messages, which other versions must be able to read, and that damaged ones are refused.
func TestMessages(t *testing.T) {
	t.Parallel()
	q := request{run: 300, last: 2, open: openTime}
	a := answer{run: 300, number: 3, first: true, more: true, topics: []count{{topic{pubsub.Pattern, "n*"}, 7}, {topic{pubsub.Channel, ""}, 0}}}
	for _, c := range []struct {
		bytes  []byte
		want   string
		decode func(b []byte) ([]byte, error)
	}{
		{q.append(nil), "01 ac02 02 904e", func(b []byte) ([]byte, error) { var r request; err := r.decode(b); return r.append(nil), err }},
		{a.append(nil), "01 ac02 03 03 02 01 02 6e2a 07 00 00 00", func(b []byte) ([]byte, error) { var r answer; err := r.decode(b); return r.append(nil), err }},
	} {
		if got := fmt.Sprintf("%x", c.bytes); got != strings.ReplaceAll(c.want, " ", "") {
			t.Errorf("encoded as %s, want %s", got, c.want)
		}
		if again, err := c.decode(append(c.bytes, "added later"...)); err != nil || string(again) != string(c.bytes) {
			t.Errorf("%x was decoded as %x, %v", c.bytes, again, err)
		}
		for i := range c.bytes {
			if _, err := c.decode(c.bytes[:i]); err == nil {
				t.Errorf("the first %d bytes of %x were decoded without an error", i, c.bytes)
			}
		}
	}
}

// BenchmarkReceivers measures what the subscribers at two other nodes add to a PUBLISH.
func BenchmarkReceivers(b *testing.B) {
	for _, topics := range []int{0, 1000} {
		b.Run(fmt.Sprint(topics), func(b *testing.B) {
			budget := push.NewBudget(func() uint64 { return 0 })
			e := New(pubsub.NewHub(slog.New(slog.DiscardHandler)), slog.New(slog.DiscardHandler))
			for _, p := range e.list([]string{"b", "c"}) {
				a := &answer{first: true}
				for i := range topics {
					a.topics = append(a.topics, count{topic{pubsub.Channel, fmt.Sprint("channel", i)}, 1})
				}
				_, _ = new(Exchange).hear(p, a, nil)
			}
			m := fsm.Publication{Channel: []byte("channel7")}
			for b.Loop() {
				e.Receivers(m, budget, nil)
			}
		})
	}
}
