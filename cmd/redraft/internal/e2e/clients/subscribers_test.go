package clients

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// counts checks the numbers of subscribers that nodes report.
type counts struct {
	t       *harness.T
	nodes   []*harness.Node
	clients []*conversation // one at each node
}

func newCounts(t *harness.T) *counts {
	c := &counts{t: t, nodes: t.StartCluster(3)}
	for _, p := range c.nodes {
		c.clients = append(c.clients, &conversation{talk: t.DialWire(p.Addr, 2), before: func(int) {}})
	}
	awaitCounting(t, c.nodes)
	return c
}

// change subscribes or unsubscribes a client. On a busy machine that may take as long as the nodes wait for each other. Then it waits
// until all nodes know of it.
func (c *counts) change(w *harness.Wire, command, channel string) {
	c.t.Helper()
	began := time.Now()
	change(c.t, w, command, channel)
	if time.Since(began) > 800*time.Millisecond {
		c.t.Logf("%s took %v", command, time.Since(began))
		awaitCounting(c.t, c.nodes)
	}
}

// expect checks the reply of a node.
func (c *counts) expect(at int, want string, words ...string) {
	c.t.Helper()
	if got := c.clients[at%len(c.clients)].retry(words); got != want {
		c.t.Fatalf("%q at node %d: got %swant %s", words, at%len(c.clients)+1, got, want)
	}
}

// publishing returns one of the commands that publish a message, and return the number of receivers.
func publishing(way int, command, channel string) []string {
	switch way % 3 {
	case 1:
		return []string{"EVAL", "return redis.call(ARGV[1], KEYS[1], 'm')", "1", channel, command}
	case 2:
		return []string{"RAFT", "ONCE", fmt.Sprint(rand.Uint64()), command, channel, "m"}
	}
	return []string{command, channel, "m"}
}

// TestSubscribersOfAllNodesCount: right after a client has subscribed or unsubscribed at one node, PUBLISH and PUBSUB at any node must
// count correctly, even after a leader change.
func TestSubscribersOfAllNodesCount(t *testing.T) {
	harness.Simulated(t, testSubscribersOfAllNodesCount)
}

func testSubscribersOfAllNodesCount(t *harness.T) {
	c := newCounts(t)
	var subscribers []*harness.Wire
	for _, p := range c.nodes {
		subscribers = append(subscribers, t.DialWire(p.Addr, 3))
	}
	for round := range 200 {
		channel := fmt.Sprint("c", round)
		for at := range 3 {
			c.change(subscribers[(round+at)%3], "SUBSCRIBE", channel)
			c.expect(round/3, fmt.Sprintf("*2\n  %q\n  :%d\n", channel, at+1), "PUBSUB", "NUMSUB", channel)
			c.expect(round/9, fmt.Sprintf(":%d\n", at+1), publishing(round+at, "PUBLISH", channel)...)
		}
		for _, s := range subscribers {
			c.change(s, "UNSUBSCRIBE", channel)
		}
		c.expect(round, ":0\n", publishing(round/3, "PUBLISH", channel)...)
		if round%100 == 50 {
			c.nodes[harness.Leader(t, c.nodes)].Must("RAFT", "TRANSFER")
		}
	}
	c.change(subscribers[0], "PSUBSCRIBE", "n*")
	c.change(subscribers[1], "PSUBSCRIBE", "n*")
	c.change(subscribers[2], "SSUBSCRIBE", "s")
	for i := range c.nodes {
		c.expect(i, ":1\n", "PUBSUB", "NUMPAT")
		for way := range 3 {
			c.expect(i, ":2\n", publishing(way, "PUBLISH", "news")...)
			c.expect(i, ":1\n", publishing(way, "SPUBLISH", "s")...)
		}
		c.expect(i, "*1\n  \"s\"\n", "PUBSUB", "SHARDCHANNELS")
	}
}

// TestScriptsCountInEveryGroup: the scripts of a sharded cluster count the subscribers, until the node of a subscriber fails.
func TestScriptsCountInEveryGroup(t *testing.T) { harness.Simulated(t, testScriptsCountInEveryGroup) }

func testScriptsCountInEveryGroup(t *harness.T) {
	c := t.StartSpread(3)
	awaitCounting(t, c.Nodes)
	var keys []string
	for _, p := range c.Nodes {
		keys = append(keys, c.KeyAt(p, "key"))
	}
	expect := func(want int) error {
		for _, keys := range [][]string{keys[:1], keys[1:2], keys[2:], keys} {
			words := append([]string{"EVAL", "return redis.call('PUBLISH', 'news', 'm')", strconv.Itoa(len(keys))}, keys...)
			if got, err := c.Nodes[0].Ask(words...); err != nil || harness.AsText(got) != strconv.Itoa(want) {
				return fmt.Errorf("%q: got %v and the error %v, want %d", words, got, err, want)
			}
		}
		return nil
	}
	for i, p := range c.Nodes {
		t.DialWire(p.Addr, 3).Do("SUBSCRIBE", "news")
		if err := expect(i + 1); err != nil {
			t.Fatal(err)
		}
	}
	c.Nodes[2].Kill()
	redistest.Eventually(t, "the subscriber not to count", func() error { return expect(2) })
}

// TestCountsRandom sends random commands about subscriptions to clients of all nodes, and to a redis-server. PUBLISH and PUBSUB must
// reply the same.
func TestCountsRandom(t *testing.T) { harness.Loopback(t, testCountsRandom) }

func testCountsRandom(t *harness.T) {
	harness.RequirePrograms(t, "redis-server")
	redis := t.NewNode("redis")
	redis.Bin = "redis-server"
	redis.Args = []string{"--port", redis.Port(), "--save", "", "--dir", t.TempDir()}
	redis.Start().Ready()
	const subscribers = 5
	c := newCounts(t)
	var ours, theirs [subscribers]*harness.Wire
	for i := range ours {
		ours[i], theirs[i] = t.DialWire(c.nodes[i%3].Addr, 2), t.DialWire(redis.Addr, 2)
	}
	publisher := t.DialWire(redis.Addr, 2)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	word := func(words ...string) string { return words[rnd.IntN(len(words))] }
	for range 1000 {
		if i := rnd.IntN(subscribers); rnd.IntN(2) == 0 {
			kind := word("", "P", "S")
			name := map[string]string{"": word("a", "b", "ab"), "P": word("a*", "*b", "a", "*"), "S": word("a", "b")}[kind]
			command := kind + word("SUBSCRIBE", "SUBSCRIBE", "UNSUBSCRIBE")
			c.change(ours[i], command, name)
			change(t, theirs[i], command, name)
			continue
		}
		words := strings.Fields(word("PUBLISH a m", "PUBLISH b m", "PUBLISH ab m", "SPUBLISH a m", "PUBSUB NUMSUB a b ab c", "PUBSUB NUMPAT",
			"PUBSUB SHARDNUMSUB a b"))
		c.expect(rnd.IntN(3), publisher.Do(words...), words...)
	}
}

// change subscribes or unsubscribes a client, and discards the messages that it has received.
func change(t *harness.T, w *harness.Wire, command, channel string) {
	t.Helper()
	for w.Do(command, channel); !strings.Contains(w.Out.String(), strconv.Quote(strings.ToLower(command))); {
		w.Out.Reset()
		if err := w.Read(); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitCounting waits until each node counts the subscribers of the others. That takes a moment after a start.
func awaitCounting(t *harness.T, nodes []*harness.Node) {
	t.Helper()
	for _, p := range nodes {
		w := t.DialWire(p.Addr, 3)
		w.Do("SUBSCRIBE", "awaited")
		defer w.Do("RESET")
	}
	for _, p := range nodes {
		redistest.Eventually(t, p.Name+" to count all subscribers", func() error { return expectSubscribers(p, "awaited", len(nodes)) })
	}
}

func expectSubscribers(p *harness.Node, channel string, want int) error {
	got, err := p.Ask("PUBSUB", "NUMSUB", channel)
	if text := fmt.Sprintf("[%s %d]", channel, want); err == nil && harness.AsText(got) != text {
		err = fmt.Errorf("got %s, want %s", harness.AsText(got), text)
	}
	return err
}

// TestSubscribersOfKilledNode: the subscribers of a node that is killed must soon stop counting. Clients that subscribe at other nodes wait
// for it at most once.
func TestSubscribersOfKilledNode(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		loseSubscribers(t, (*harness.Node).Kill, func(p *harness.Node) { p.Start().Ready() })
	})
}

// TestSubscribersOfSuspendedNode is like TestSubscribersOfKilledNode, but the connections of the node stay open.
func TestSubscribersOfSuspendedNode(t *testing.T) {
	harness.Processes(t, func(t *harness.T) {
		loseSubscribers(t, func(p *harness.Node) { p.Signal(syscall.SIGSTOP) }, func(p *harness.Node) { p.Signal(syscall.SIGCONT) })
	})
}

// loseSubscribers checks the numbers of subscribers while a follower is lost, and after it is restored.
func loseSubscribers(t *harness.T, lose, restore func(*harness.Node)) {
	nodes := t.StartCluster(3)
	awaitCounting(t, nodes)
	at := (harness.Leader(t, nodes) + 1) % 3
	lost := nodes[at]
	other := nodes[(at+1)%3]
	t.DialWire(lost.Addr, 3).Do("SUBSCRIBE", "before")
	redistest.Eventually(t, "the subscriber to count", func() error { return expectSubscribers(other, "before", 1) })
	began := time.Now()
	lose(lost)
	t.DialWire(other.Addr, 3).Do("SUBSCRIBE", "meanwhile")
	waited := time.Since(began)
	redistest.Eventually(t, "the subscriber not to count", func() error { return expectSubscribers(other, "before", 0) })
	t.Logf("SUBSCRIBE at another node took %v; the subscriber counted for %v", waited, time.Since(began))
	restore(lost)
	redistest.Eventually(t, "the node to know the others again", func() error { return expectSubscribers(lost, "meanwhile", 1) })
	t.DialWire(lost.Addr, 3).Do("SUBSCRIBE", "after")
	redistest.Eventually(t, "its new subscribers to count", func() error { return expectSubscribers(other, "after", 1) })
}
