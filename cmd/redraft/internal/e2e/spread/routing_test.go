package spread

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// routingCase is a cluster of four nodes with plain connections. Once it is sharded, a fifth one in cluster mode joins.
type routingCase struct {
	relayCase
	root        *harness.T // the T of the whole test
	clusterMode *harness.Node
}

// TestRouting: clients notice neither that a cluster is sharded, nor that slots move, nor that their node leaves its groups.
func TestRouting(t *testing.T) { harness.Simulated(t, testRouting) }

func testRouting(t *harness.T) {
	c := t.StartUnspread(4, "--max-item-bytes", strconv.Itoa(maxItemBytes), "--replica-writes", "forward",
		"--notify-keyspace-events", "K$")
	r := &routingCase{SpreadCluster: c, tag: "{none}", root: t}
	for _, part := range []struct {
		name string
		run  func(*harness.T)
	}{
		{"spreading", r.spreading}, {"moves", r.moves}, {"watch", r.watch}, {"waiting", r.waiting}, {"tracking", r.tracking},
		{"messages", r.messages}, {"cluster mode", r.inClusterMode}, {"leaving", r.leaving},
	} {
		if !t.Run(part.name, func(t *harness.T) { c.T = t; part.run(t) }) && r.origin == nil {
			return
		}
	}
}

// tagAt returns a hash tag of the home group of a node.
func (r *routingCase) tagAt(p *harness.Node) string { return "{" + r.KeyAt(p, "tag") + "}" }

// moveTag moves the slot of r.tag to the home group of a node.
func (r *routingCase) moveTag(to *harness.Node) { r.Move(strconv.Itoa(harness.KeySlot(r.tag)), to) }

// member returns a node with plain connections that is a member of the home group of a node, and not that node.
func (r *routingCase) member(of *harness.Node) *harness.Node {
	members := r.SpreadCluster.Home(of).Members
	return r.Nodes[slices.IndexFunc(r.Nodes, func(p *harness.Node) bool { return p != of && slices.Contains(members, p.Addr) })]
}

func (r *routingCase) spreading(t *harness.T) {
	w := &workload{t: t}
	defer w.stop()
	for _, p := range r.Nodes {
		w.count(r.relayCase, p, "{a}", "{b}", "{c}", "{d}")
		c := r.dial(t, p) // all its writes are silent, so that the first one to be rejected is silent too
		w.repeat("silent at "+p.Name, func(n int) error {
			key := "silent" + p.Name
			value := strconv.Itoa(n + 1)
			return c.Check("RAFT CONSISTENCY session", "OK", "CLIENT REPLY SKIP", "", "INCR "+key, "", "GET "+key, value)
		})
	}
	w.queue(r.relayCase, r.Nodes[1], r.Nodes[2], "{a}")
	w.awaitRounds()
	r.Spread()
	w.awaitRounds()
	r.relayCase.home = r.Nodes[0]
	r.tag = r.tagAt(r.Nodes[0])
	members := r.SpreadCluster.Home(r.Nodes[0]).Members
	r.origin = r.Nodes[slices.IndexFunc(r.Nodes, func(p *harness.Node) bool { return !slices.Contains(members, p.Addr) })]
}

func (r *routingCase) moves(t *harness.T) {
	w := &workload{t: t}
	other := r.tagAt(r.Nodes[2])
	defer w.stop()
	for _, p := range r.Nodes {
		w.count(r.relayCase, p, r.tag, other)
	}
	w.queue(r.relayCase, r.origin, r.Nodes[0], r.tag)
	payload := r.largePayload(t)
	writers := []*harness.Node{r.origin, r.member(r.Nodes[0])}
	for i, to := range []int{1, 0, 3, 0} {
		w.awaitRounds()
		c := r.dial(t, writers[i%2])
		r.Admin("RAFT", "MOVE", strconv.Itoa(harness.KeySlot(r.tag)), "TO", r.Nodes[to].Addr)
		if _, err := c.Do("RESTORE", r.tag+"large", "0", payload); err != nil {
			t.Fatal(err)
		}
		c.Run("APPEND @large x", "1200001", "DEL @large", "1", "MIGRATE 127.0.0.1 1 @missing 0 1000", "NOKEY")
		r.moveTag(r.Nodes[to])
	}
	w.awaitRounds()
}

// largePayload returns the DUMP of a string of 1,200,000 bytes, which does not fit into an item.
func (r *routingCase) largePayload(t *harness.T) string {
	random := make([]byte, 300_000)
	_, _ = rand.Read(random) // never fails
	c := r.dial(t, r.Nodes[0])
	half := hex.EncodeToString(random)
	c.Run("APPEND @long "+half, "600000", "APPEND @long "+half, "1200000")
	payload := dumpLarge(t, c, "@long")
	c.Run("DEL @long", "1")
	return payload
}

// watch: EXEC notices a write that happened while the slot was elsewhere.
func (r *routingCase) watch(t *harness.T) {
	var away, back []harness.Pipeline
	for _, p := range r.Nodes {
		away, back = append(away, r.dial(t, p)), append(back, r.dial(t, p), r.dial(t, p))
	}
	for _, c := range slices.Concat(away, back) {
		c.Run("WATCH @w", "OK")
	}
	r.moveTag(r.Nodes[1])
	r.dial(t, r.Nodes[1]).Run("SET @w 0", "OK")
	for _, c := range away {
		c.Run("MULTI", "OK", "INCR @w", "QUEUED", "EXEC", "<nil>")
	}
	r.moveTag(r.Nodes[0])
	for i, c := range back {
		c.Run("MULTI", "OK", []string{"INCR @w", "GET @w"}[i%2], "QUEUED", "EXEC", "<nil>")
	}
	for i, c := range away {
		c.Run("RAFT CONSISTENCY linearizable", "OK", "WATCH @w", "OK", "MULTI", "OK", "INCR @w", "QUEUED", "EXEC", fmt.Sprint([]int{i + 1}))
	}
}

// waitAt lets two clients of a node wait for a list and a stream with a hash tag. The result adds to both, and checks the replies.
func (r *routingCase) waitAt(t *harness.T, p *harness.Node, tag string) (serve func()) {
	with := r.relayCase
	with.tag = tag
	pops := with.dial(t, p)
	reads := with.dial(t, p)
	adds := with.dial(t, r.Nodes[0])
	key := "@idle" + p.Name + t.Name()
	adds.Run("XADD "+key+"s 1 old v", "1-0")
	reads.Run("RAFT CONSISTENCY linearizable", "OK")
	pops.Send("BLPOP " + key + " 0")
	reads.Send("XREAD BLOCK 0 STREAMS " + key + "s $")
	return func() {
		adds.Run("RPUSH "+key+" a b", "2", "XADD "+key+"s 2 f v", "2-0")
		pops.Expect("[" + key + " a]")
		reads.Expect("[[" + key + "s [[2-0 [f v]]]]]")
		adds.Run("LPOP "+key+" 2", "[b]")
	}
}

func (r *routingCase) waiting(t *harness.T) {
	var serve []func()
	for _, p := range r.Nodes {
		serve = append(serve, r.waitAt(t, p, r.tag))
		p.AwaitInfo("blocked_clients", "2")
	}
	r.moveTag(r.Nodes[1])
	r.moveTag(r.Nodes[0])
	for _, f := range serve {
		f()
	}
}

// tracking: a move invalidates all keys, and tracking continues in the new group.
func (r *routingCase) tracking(t *harness.T) {
	at := r.relayCase
	at.origin = r.member(r.Nodes[0])
	c, listener := at.track(t, "")
	c.Run("GET @t", "<nil>")
	r.moveTag(r.Nodes[1])
	listener.Expect(invalidated("<nil>"))
	writer := r.dial(t, r.Nodes[1])
	writer.Run("SET @t 1", "OK")
	redistest.Eventually(t, "the invalidation of the key", func() error { // the end of the move may invalidate all keys again
		c.Run("GET @t", "1")
		writer.Run("SET @t 1", "OK")
		got := listener.Reply()
		switch got {
		case invalidated("[@t]"):
		case invalidated("<nil>"):
			return errors.New("all keys were invalidated")
		default:
			t.Fatalf("got %q", got)
		}
		return nil
	})
	r.moveTag(r.Nodes[0])
}

func (r *routingCase) messages(t *harness.T) {
	w := &workload{t: t}
	defer w.stop()
	w.publish(r.relayCase, r.origin, r.member(r.Nodes[0]), r.tag)
	w.publish(r.relayCase, r.member(r.Nodes[1]), r.Nodes[1], r.tagAt(r.Nodes[1]))
	for range 5 {
		w.awaitRounds()
	}
}

func (r *routingCase) inClusterMode(t *harness.T) {
	r.T = r.root // the process outlives this subtest
	r.clusterMode = r.Add("--cluster-enabled", "yes")
	r.T = t
	r.Settle()
	r.moveTag(r.clusterMode)
	pops := r.dial(t, r.clusterMode)
	reads := r.dial(t, r.clusterMode)
	hears := r.dial(t, r.clusterMode)
	c := r.dial(t, r.clusterMode)
	hears.Run("SSUBSCRIBE @s", "[ssubscribe @s 1]")
	pops.Send("BLPOP @none 0")
	reads.Send("XREAD BLOCK 0 STREAMS @none $")
	r.clusterMode.AwaitInfo("blocked_clients", "2")
	r.moveTag(r.Nodes[0])
	pops.Expect("MOVED")
	reads.Expect("MOVED")
	hears.Expect("[sunsubscribe @s 0]")
	c.Run("INCR @storm", "MOVED")
	redistest.Eventually(t, "a client that ignores MOVED to be served", func() error {
		for range 200 {
			if c.Check("INCR @storm", "1") == nil {
				return nil
			}
		}
		return errors.New("it is still redirected")
	})
}

// leaving drains a node with clients in all groups.
func (r *routingCase) leaving(t *harness.T) {
	p := r.member(r.Nodes[0])
	w := &workload{t: t}
	defer w.stop()
	var tags []string
	var serve []func()
	for _, home := range r.Nodes[:4] {
		tags = append(tags, r.tagAt(home))
		serve = append(serve, r.waitAt(t, p, r.tagAt(home)))
	}
	p.AwaitInfo("blocked_clients", "8")
	w.count(r.relayCase, p, tags...)
	for _, tag := range tags {
		w.queue(r.relayCase, p, r.Nodes[0], tag)
	}
	w.publish(r.relayCase, p, r.Nodes[0], tags[0])
	w.awaitRounds()
	r.Drain(p)
	w.awaitRounds()
	w.stop()
	for _, f := range serve {
		f()
	}
}
