package main

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const pipedKeys = 100_000

func pipedKey(i int) string   { return fmt.Sprintf("piped:%06d", i) }
func pipedValue(i int) string { return fmt.Sprintf("value-%d", i*7919) }

// TestCluster does what a new user does, under load. It starts three nodes, loads data with Redis' own tools, kills the leader
// while clients write, restarts all nodes, adds a node, and removes one. In the end, all acknowledged writes must be on all
// nodes, and the digests of their data must be equal.
func TestCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("skipped with -short")
	}
	requirePrograms(t, "redis-cli", "redis-benchmark")
	nodes := startCluster(t, 3)
	lead := leader(t, nodes)
	benchmark(t, nodes[lead])
	pipe(t, nodes[lead])
	for _, p := range nodes {
		verifyPiped(t, p)
	}
	agree(t, nodes)

	w := startWriters(nodes, 6)
	w.await(t, 2000)
	killed := nodes[lead]
	at := time.Now()
	killed.kill()
	w.await(t, w.count()+2000)
	w.stop(t)
	t.Logf("after the leader was killed, no write was acknowledged for %v; %d writes were acknowledged, %d have an unknown outcome", w.gap(at), w.count(), w.unknown.Load())
	survivors := append(append([]*process{}, nodes[:lead]...), nodes[lead+1:]...)
	for _, p := range survivors {
		w.verify(t, p)
	}
	agree(t, survivors)
	killed.start().ready()
	w.verify(t, killed)
	agree(t, nodes)

	began := time.Now()
	for _, p := range nodes {
		p.stop()
	}
	stopped := time.Now()
	for _, p := range nodes {
		p.start()
	}
	for _, p := range nodes {
		p.ready()
	}
	t.Logf("stopping three nodes took %v, starting them %v", stopped.Sub(began), time.Since(stopped))
	for _, p := range nodes {
		w.verify(t, p)
		verifyPiped(t, p)
	}
	agree(t, nodes)
	replaceFirst(t, nodes, w)
}

// replaceFirst adds a fourth node with an empty directory, and then removes the first node.
func replaceFirst(t *testing.T, nodes []*process, w *writers) {
	began := time.Now()
	fourth := newNode(t, "node4", "--join", nodes[1].addr+","+nodes[2].addr).start().ready()
	awaitVoters(t, fourth, 4)
	t.Logf("the fourth node had all data and a vote after %v", time.Since(began))
	id, err := nodes[0].status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	nodes = append(nodes, fourth)
	eventually(t, "the first node to be removed", func() error {
		_, err := nodes[leader(t, nodes)].ask("RAFT", "REMOVE", id)
		return err
	})
	rest := nodes[1:]
	awaitVoters(t, fourth, 3)
	nodes[0].stop()
	for _, p := range rest {
		w.verify(t, p)
		verifyPiped(t, p)
	}
	agree(t, rest)
}

// benchmark runs redis-benchmark against a node. The test fails if it reports an error.
func benchmark(t *testing.T, p *process) {
	t.Helper()
	out, errs, status := execute(t, nil, "redis-benchmark", "-p", p.port(), "-t", "set,get,incr,hset,mset",
		"-n", "20000", "-P", "16", "-q")
	if status != 0 || strings.Contains(strings.ToLower(out+errs), "error") {
		t.Fatalf("redis-benchmark: status %d\n%s%s", status, out, errs)
	}
	for _, line := range strings.Split(out, "\n") {
		if i := strings.LastIndex(line, "\r"); strings.Contains(line, "requests per second") {
			t.Log(line[i+1:])
		}
	}
}

// pipe loads keys with redis-cli --pipe.
func pipe(t *testing.T, p *process) {
	t.Helper()
	var b bytes.Buffer
	for i := range pipedKeys {
		k, v := pipedKey(i), pipedValue(i)
		fmt.Fprintf(&b, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(k), k, len(v), v)
	}
	began := time.Now()
	out, errs, status := execute(t, b.Bytes(), "redis-cli", "-p", p.port(), "--pipe")
	if status != 0 || !strings.Contains(out, fmt.Sprintf("errors: 0, replies: %d", pipedKeys)) {
		t.Fatalf("redis-cli --pipe: status %d\n%s%s", status, out, errs)
	}
	t.Logf("redis-cli --pipe loaded %d keys in %v", pipedKeys, time.Since(began))
}

// verifyPiped checks on a node the keys that pipe has loaded.
func verifyPiped(t *testing.T, p *process) {
	t.Helper()
	const batch = 1000
	for from := 0; from < pipedKeys; from += batch {
		keys, want := make([]string, batch), make([]string, batch)
		for i := range batch {
			keys[i], want[i] = pipedKey(from+i), pipedValue(from+i)
		}
		p.expect(keys, want)
	}
}

// expect reads keys with linearizable consistency, and compares their values.
func (p *process) expect(keys, want []string) {
	p.t.Helper()
	c, err := p.connect()
	if err != nil {
		p.t.Fatal(err)
	}
	defer c.close()
	if _, err := c.do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
		p.t.Fatal(err)
	}
	var answer any
	eventually(p.t, p.name+" to answer MGET", func() (err error) {
		answer, err = c.do(append([]string{"MGET"}, keys...)...)
		return err
	})
	values, _ := answer.([]any)
	if len(values) != len(keys) {
		p.t.Fatalf("%s: MGET of %d keys returned %d values", p.name, len(keys), len(values))
	}
	missing := 0
	for i, v := range values {
		if v != want[i] {
			if missing++; missing < 4 {
				p.t.Errorf("%s: %s is %v, want %s", p.name, keys[i], v, want[i])
			}
		}
	}
	if missing > 0 {
		p.t.Fatalf("%s: %d of %d keys have wrong values", p.name, missing, len(keys))
	}
}

// writers are clients that write concurrently and record the acknowledged writes. Each of them writes its own keys, and
// increments a common counter. After an error, a writer continues on another node.
type writers struct {
	nodes   []string
	end     atomic.Bool
	running sync.WaitGroup
	unknown atomic.Int64 // how many writes have an unknown outcome
	counted atomic.Int64 // how many increments of the counter were acknowledged
	started atomic.Int64 // how many increments of the counter were sent, without those that were certainly not applied

	mu     sync.Mutex
	keys   []string
	times  []time.Time
	errors []error
}

const counterKey = "writers:counter"

func startWriters(nodes []*process, n int) *writers {
	w := &writers{}
	for _, p := range nodes {
		w.nodes = append(w.nodes, p.addr)
	}
	for i := range n {
		w.running.Go(func() { w.write(i) })
	}
	return w
}

func (w *writers) write(id int) {
	var c *client
	for seq, node := 0, id; !w.end.Load(); {
		if c == nil {
			var err error
			if c, err = connect(w.nodes[node%len(w.nodes)]); err != nil {
				node++
				time.Sleep(5 * time.Millisecond) // this node is not running
				continue
			}
		}
		key := fmt.Sprintf("writer:%d:%d", id, seq)
		words := []string{"SET", key, "of " + key}
		counting := seq%10 == 9
		if counting {
			words = []string{"INCR", counterKey}
			w.started.Add(1)
		}
		_ = c.conn.SetDeadline(time.Now().Add(testTimeout))
		_, err := c.do(words...)
		switch verdict(err) {
		case acknowledged:
			w.acknowledge(key, counting)
			seq++
		case notApplied:
			if counting {
				w.started.Add(-1)
			}
			time.Sleep(time.Millisecond) // an election is in progress
		case unknown:
			w.unknown.Add(1)
			seq++
			var refusal replyError
			if !errors.As(err, &refusal) {
				c.close()
				c = nil
				node++
			}
		default:
			w.mu.Lock()
			w.errors = append(w.errors, err)
			w.mu.Unlock()
			return
		}
	}
	if c != nil {
		c.close()
	}
}

// outcome is the outcome of a write, as far as its client knows.
type outcome int

const (
	wrong outcome = iota
	acknowledged
	notApplied
	unknown
)

func verdict(err error) outcome {
	var refusal replyError
	if err == nil {
		return acknowledged
	}
	if !errors.As(err, &refusal) {
		return unknown
	}
	switch code, _, _ := strings.Cut(string(refusal), " "); code {
	case "CLUSTERDOWN", "TRYAGAIN", "LOADING":
		return notApplied
	case "UNCERTAIN":
		return unknown
	}
	return wrong
}

func (w *writers) acknowledge(key string, counting bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.times = append(w.times, time.Now())
	if counting {
		w.counted.Add(1)
	} else {
		w.keys = append(w.keys, key)
	}
}

func (w *writers) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.times)
}

// await waits until n writes have been acknowledged.
func (w *writers) await(t *testing.T, n int) {
	t.Helper()
	eventually(t, "more acknowledged writes", func() error {
		if have := w.count(); have < n {
			return fmt.Errorf("%d of %d writes acknowledged", have, n)
		}
		return nil
	})
}

func (w *writers) stop(t *testing.T) {
	t.Helper()
	w.end.Store(true)
	w.running.Wait()
	for _, err := range w.errors {
		t.Errorf("a write returned an unexpected error: %v", err)
	}
}

// gap returns the longest period without an acknowledged write after a time.
func (w *writers) gap(after time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	longest, last := time.Duration(0), after
	for _, at := range w.times {
		if at.After(after) {
			longest, last = max(longest, at.Sub(last)), at
		}
	}
	return longest
}

// verify checks that a node has all acknowledged writes. The writers must have been stopped.
func (w *writers) verify(t *testing.T, p *process) {
	t.Helper()
	const batch = 1000
	for from := 0; from < len(w.keys); from += batch {
		keys := w.keys[from:min(len(w.keys), from+batch)]
		want := make([]string, len(keys))
		for i, k := range keys {
			want[i] = "of " + k
		}
		p.expect(keys, want)
	}
	got, err := p.ask("GET", counterKey)
	var n int64
	if s, ok := got.(string); ok {
		_, err = fmt.Sscan(s, &n)
	}
	if least, most := w.counted.Load(), w.started.Load(); err != nil || n < least || n > most {
		t.Errorf("%s: the counter is %v (error %v), but %d increments were acknowledged and %d sent", p.name, got, err, least, most)
	}
}

// TestJoinFromOwnCluster: a node that was started without --join has a cluster of its own. If that is empty, the node must join when
// it is started with --join.
func TestJoinFromOwnCluster(t *testing.T) {
	t.Parallel()
	first := newNode(t, "first").start().ready()
	first.must("SET", "a", "1")
	p := newNode(t, "second", "--requirepass", "pass").start()
	eventually(t, "the node to be ready", p.logs("ready for clients"))
	p.stop()
	p.args = append(p.args[:len(p.args)-2], "--join", first.addr)
	p.start().ready()
	awaitVoters(t, first, 2)
	if got := p.must("GET", "a"); got != "1" {
		t.Errorf("a = %v at the node that has joined, want 1", got)
	}
}

// TestInfoOfDeadNodes: INFO replication and ROLE must not count a node that has died, be it the former leader or a follower. RAFT
// MEMBERS must know on every node that the others live.
func TestInfoOfDeadNodes(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	replicas := func(p *process, want int) {
		t.Helper()
		eventually(t, fmt.Sprintf("%s to list %d replicas", p.name, want), func() error {
			info := fmt.Sprint(p.must("INFO", "replication"))
			role := p.must("ROLE").([]any)
			if !strings.Contains(info, fmt.Sprintf("connected_slaves:%d\r\n", want)) || strings.Count(info, ",state=online,") != want ||
				strings.Contains(info, fmt.Sprintf("slave%d:", want)) || len(role) != 3 || len(role[2].([]any)) != want {
				return fmt.Errorf("ROLE returned %v, and INFO %s", role, info)
			}
			return nil
		})
	}
	first := leader(t, nodes)
	replicas(nodes[first], 2)
	for _, p := range nodes {
		for _, m := range p.must("RAFT", "MEMBERS").([]any) {
			if heard, _ := field(m, "heard_ms_ago").(int64); heard < 0 || heard > 5000 {
				t.Errorf("%s has heard a node that lives %d ms ago: %v", p.name, heard, m)
			}
		}
	}
	nodes[first].kill()
	rest := append(append([]*process{}, nodes[:first]...), nodes[first+1:]...)
	second := leader(t, rest)
	replicas(rest[second], 1)
	nodes[first].start().ready()
	replicas(rest[second], 2)
	rest[1-second].kill()
	replicas(rest[second], 1)
}
