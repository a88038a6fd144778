package main

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"testing"
)

// routingCase is a cluster of four nodes with plain connections. Once it is spread, a fifth one in cluster mode joins.
type routingCase struct {
	relayCase
	root        *testing.T // of the whole test
	clusterMode *process
}

// TestRouting: clients notice neither that a cluster is spread, nor that slots move, nor that their node leaves its groups.
func TestRouting(t *testing.T) {
	t.Parallel()
	c := startUnspread(t, 4, "--max-item-bytes", strconv.Itoa(maxReplySize), "--replica-writes", "forward",
		"--notify-keyspace-events", "K$")
	r := &routingCase{relayCase: relayCase{spreadCluster: c, tag: "{none}"}, root: t}
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"spreading", r.spreading}, {"moves", r.moves}, {"watch", r.watch}, {"waiting", r.waiting}, {"tracking", r.tracking},
		{"messages", r.messages}, {"cluster mode", r.inClusterMode}, {"leaving", r.leaving},
	} {
		if !t.Run(part.name, func(t *testing.T) { c.t = t; part.run(t) }) && r.origin == nil {
			return
		}
	}
}

// tagAt returns a hash tag of the home group of a node.
func (r *routingCase) tagAt(p *process) string { return "{" + r.keyAt(p, "tag") + "}" }

// moveTag moves the slot of r.tag to the home group of a node.
func (r *routingCase) moveTag(to *process) { r.move(strconv.Itoa(keySlot(r.tag)), to) }

// member returns a node with plain connections that is a member of the home group of a node, and not that node.
func (r *routingCase) member(of *process) *process {
	members := r.spreadCluster.home(of).members
	return r.nodes[slices.IndexFunc(r.nodes, func(p *process) bool { return p != of && slices.Contains(members, p.addr) })]
}

func (r *routingCase) spreading(t *testing.T) {
	w := &workload{t: t}
	defer w.stop()
	for _, p := range r.nodes {
		w.count(r.relayCase, p, "{a}", "{b}", "{c}", "{d}")
		c := r.dial(t, p) // all its writes are silent, so that the first one to be refused is
		w.repeat("silent at "+p.name, func(n int) error {
			key, value := "silent"+p.name, strconv.Itoa(n+1)
			return c.check("RAFT CONSISTENCY session", "OK", "CLIENT REPLY SKIP", "", "INCR "+key, "", "GET "+key, value)
		})
	}
	w.queue(r.relayCase, r.nodes[1], r.nodes[2], "{a}")
	w.awaitRounds()
	r.spread()
	w.awaitRounds()
	r.relayCase.home, r.tag = r.nodes[0], r.tagAt(r.nodes[0])
	members := r.spreadCluster.home(r.nodes[0]).members
	r.origin = r.nodes[slices.IndexFunc(r.nodes, func(p *process) bool { return !slices.Contains(members, p.addr) })]
}

func (r *routingCase) moves(t *testing.T) {
	w, other := &workload{t: t}, r.tagAt(r.nodes[2])
	defer w.stop()
	for _, p := range r.nodes {
		w.count(r.relayCase, p, r.tag, other)
	}
	w.queue(r.relayCase, r.origin, r.nodes[0], r.tag)
	payload, writers := r.largePayload(t), []*process{r.origin, r.member(r.nodes[0])}
	for i, to := range []int{1, 0, 3, 0} {
		w.awaitRounds()
		c := r.dial(t, writers[i%2])
		r.admin("RAFT", "MOVE", strconv.Itoa(keySlot(r.tag)), "TO", r.nodes[to].addr)
		if _, err := c.do("RESTORE", r.tag+"large", "0", payload); err != nil {
			t.Fatal(err)
		}
		c.run("APPEND @large x", "1200001", "DEL @large", "1", "MIGRATE 127.0.0.1 1 @missing 0 1000", "NOKEY")
		r.moveTag(r.nodes[to])
	}
	w.awaitRounds()
}

// largePayload returns the DUMP of a string of 1,200,000 bytes, which does not fit into an item.
func (r *routingCase) largePayload(t *testing.T) string {
	random := make([]byte, 300_000)
	_, _ = rand.Read(random) // never fails
	c, half := r.dial(t, r.nodes[0]), hex.EncodeToString(random)
	c.run("APPEND @long "+half, "600000", "APPEND @long "+half, "1200000")
	c.send("DUMP @long", "DEL @long")
	var size int
	if _, err := fmt.Fscanf(c.in, "$%d\n", &size); err != nil || size <= maxReplySize {
		t.Fatalf("a payload of %d bytes needs no parts: %v", size, err)
	}
	payload := make([]byte, size+2)
	if _, err := io.ReadFull(c.in, payload); err != nil {
		t.Fatal(err)
	}
	c.expect("1")
	return string(payload[:size])
}

// watch: EXEC notices a write that happened while the slot was elsewhere.
func (r *routingCase) watch(t *testing.T) {
	var away, back []relayClient
	for _, p := range r.nodes {
		away, back = append(away, r.dial(t, p)), append(back, r.dial(t, p), r.dial(t, p))
	}
	for _, c := range slices.Concat(away, back) {
		c.run("WATCH @w", "OK")
	}
	r.moveTag(r.nodes[1])
	r.dial(t, r.nodes[1]).run("SET @w 0", "OK")
	for _, c := range away {
		c.run("MULTI", "OK", "INCR @w", "QUEUED", "EXEC", "<nil>")
	}
	r.moveTag(r.nodes[0])
	for i, c := range back {
		c.run("MULTI", "OK", []string{"INCR @w", "GET @w"}[i%2], "QUEUED", "EXEC", "<nil>")
	}
	for i, c := range away {
		c.run("RAFT CONSISTENCY linearizable", "OK", "WATCH @w", "OK", "MULTI", "OK", "INCR @w", "QUEUED", "EXEC", fmt.Sprint([]int{i + 1}))
	}
}

// waitAt lets two clients of a node wait for a list and a stream with a hash tag. The result adds to both, and checks the replies.
func (r *routingCase) waitAt(t *testing.T, p *process, tag string) (serve func()) {
	with := r.relayCase
	with.tag = tag
	pops, reads, adds, key := with.dial(t, p), with.dial(t, p), with.dial(t, r.nodes[0]), "@idle"+p.name+t.Name()
	adds.run("XADD "+key+"s 1 old v", "1-0")
	reads.run("RAFT CONSISTENCY linearizable", "OK")
	pops.send("BLPOP " + key + " 0")
	reads.send("XREAD BLOCK 0 STREAMS " + key + "s $")
	return func() {
		adds.run("RPUSH "+key+" a b", "2", "XADD "+key+"s 2 f v", "2-0")
		pops.expect("[" + key + " a]")
		reads.expect("[[" + key + "s [[2-0 [f v]]]]]")
		adds.run("LPOP "+key+" 2", "[b]")
	}
}

func (r *routingCase) waiting(t *testing.T) {
	var serve []func()
	for _, p := range r.nodes {
		serve = append(serve, r.waitAt(t, p, r.tag))
		p.awaitInfo("blocked_clients", "2")
	}
	r.moveTag(r.nodes[1])
	r.moveTag(r.nodes[0])
	for _, f := range serve {
		f()
	}
}

// tracking: a move invalidates all keys, and tracking goes on in the new group.
func (r *routingCase) tracking(t *testing.T) {
	at := r.relayCase
	at.origin = r.member(r.nodes[0])
	c, listener := at.track(t, "")
	c.run("GET @t", "<nil>")
	r.moveTag(r.nodes[1])
	listener.expect(invalidated("<nil>"))
	writer := r.dial(t, r.nodes[1])
	writer.run("SET @t 1", "OK")
	eventually(t, "the invalidation of the key", func() error { // the end of the move may invalidate all keys again
		c.run("GET @t", "1")
		writer.run("SET @t 1", "OK")
		switch got := listener.reply(); got {
		case invalidated("[@t]"):
		case invalidated("<nil>"):
			return errors.New("all keys were invalidated")
		default:
			t.Fatalf("got %q", got)
		}
		return nil
	})
	r.moveTag(r.nodes[0])
}

func (r *routingCase) messages(t *testing.T) {
	w := &workload{t: t}
	defer w.stop()
	w.publish(r.relayCase, r.origin, r.member(r.nodes[0]), r.tag)
	w.publish(r.relayCase, r.member(r.nodes[1]), r.nodes[1], r.tagAt(r.nodes[1]))
	for range 5 {
		w.awaitRounds()
	}
}

func (r *routingCase) inClusterMode(t *testing.T) {
	r.t = r.root // the process outlives this part
	r.clusterMode = r.add("--cluster-enabled", "yes")
	r.t = t
	r.settle()
	r.moveTag(r.clusterMode)
	pops, reads, hears, c := r.dial(t, r.clusterMode), r.dial(t, r.clusterMode), r.dial(t, r.clusterMode), r.dial(t, r.clusterMode)
	hears.run("SSUBSCRIBE @s", "[ssubscribe @s 1]")
	pops.send("BLPOP @none 0")
	reads.send("XREAD BLOCK 0 STREAMS @none $")
	r.clusterMode.awaitInfo("blocked_clients", "2")
	r.moveTag(r.nodes[0])
	pops.expect("MOVED")
	reads.expect("MOVED")
	hears.expect("[sunsubscribe @s 0]")
	c.run("INCR @storm", "MOVED")
	eventually(t, "a client that ignores MOVED to be served", func() error {
		for range 200 {
			if c.check("INCR @storm", "1") == nil {
				return nil
			}
		}
		return errors.New("it is still redirected")
	})
}

// leaving drains a node with clients in all groups.
func (r *routingCase) leaving(t *testing.T) {
	p, w := r.member(r.nodes[0]), &workload{t: t}
	defer w.stop()
	var tags []string
	var serve []func()
	for _, home := range r.nodes[:4] {
		tags = append(tags, r.tagAt(home))
		serve = append(serve, r.waitAt(t, p, r.tagAt(home)))
	}
	p.awaitInfo("blocked_clients", "8")
	w.count(r.relayCase, p, tags...)
	for _, tag := range tags {
		w.queue(r.relayCase, p, r.nodes[0], tag)
	}
	w.publish(r.relayCase, p, r.nodes[0], tags[0])
	w.awaitRounds()
	r.drain(p)
	w.awaitRounds()
	w.stop()
	for _, f := range serve {
		f()
	}
}
