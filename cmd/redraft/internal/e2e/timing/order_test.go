package timing

import (
	"strconv"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// A timeReader asks for the time of a key's group in all the ways that there are, and checks that each time is later than the one before.
type timeReader struct {
	t    *harness.T
	key  string
	last int64
}

func (r *timeReader) readAt(nodes []*harness.Node) {
	r.t.Helper()
	const (
		reads  = withNow + "return now"
		writes = withNow + "redis.call('SET', KEYS[1], now) return now"
	)
	for _, node := range nodes {
		c := place{t: r.t, node: node}.connect()
		pipeline := [][2]string{{"EVAL_RO", reads}, {"EVAL", writes}, {"EVAL", writes}, {"EVAL", reads}, {"EVAL_RO", reads}, {"EVAL_RO", reads}}
		for _, request := range pipeline {
			c.send(request[0], request[1], "1", r.key)
		}
		for _, request := range pipeline {
			r.expectLater(node.Name+": "+request[0], c.receive())
		}
		for _, transaction := range [][]string{{"EVAL", "EVAL_RO", "EVAL"}, {"EVAL_RO"}} {
			c.do("MULTI")
			for _, name := range transaction {
				c.do(name, reads, "1", r.key)
			}
			for _, answer := range elements(c.do("EXEC")) {
				r.expectLater(node.Name+": a transaction", answer)
			}
		}
	}
}

func (r *timeReader) expectLater(what string, answer any) {
	r.t.Helper()
	if number(answer) <= r.last {
		r.t.Fatalf("%s has the time %v, after %d", what, answer, r.last)
	}
	r.last = number(answer)
}

// TestTimesIncrease: successive scripts have increasing times at all nodes, across an election and a restart from a snapshot. No simulated
// time passes between most of them.
func TestTimesIncrease(t *testing.T) { harness.Simulated(t, testTimesIncrease) }

func testTimesIncrease(t *harness.T) {
	nodes := t.StartCluster(3)
	r := timeReader{t: t, key: "k"}
	r.readAt(nodes)
	nodes[0].Must("RAFT", "TRANSFER")
	r.readAt(nodes)
	for _, node := range nodes {
		node.Must("SAVE")
	}
	for _, node := range nodes {
		node.Stop()
		node.Start().Ready()
		r.readAt(nodes)
	}
	harness.Agree(t, nodes)
}

// TestTimesIncreaseWhenSlotMoves: the same holds for a key that changes its group.
func TestTimesIncreaseWhenSlotMoves(t *testing.T) {
	harness.Simulated(t, testTimesIncreaseWhenSlotMoves)
}

func testTimesIncreaseWhenSlotMoves(t *harness.T) {
	c := t.StartSpread(4, harness.AvoidElections()...)
	r := timeReader{t: t, key: c.KeyAt(c.Nodes[0], "k")}
	r.readAt(c.Nodes)
	c.Move(strconv.Itoa(harness.KeySlot(r.key)), c.Nodes[1])
	r.readAt(c.Nodes)
}

// TestConcurrentReadsHaveOwnTimes: scripts that only read get distinct times, even if they wait for the same commit.
func TestConcurrentReadsHaveOwnTimes(t *testing.T) {
	harness.Simulated(t, testConcurrentReadsHaveOwnTimes)
}

func testConcurrentReadsHaveOwnTimes(t *harness.T) {
	nodes := t.StartCluster(3)
	times := make([]int64, 30)
	var clients sync.WaitGroup
	for i := range times {
		c := place{t: t, node: nodes[i%len(nodes)]}.connect()
		clients.Go(func() { times[i] = number(c.do("EVAL_RO", withNow+"return now", "0")) })
	}
	clients.Wait()
	seen := map[int64]bool{0: true}
	for _, at := range times {
		if seen[at] {
			t.Fatalf("the times are %v", times)
		}
		seen[at] = true
	}
}
