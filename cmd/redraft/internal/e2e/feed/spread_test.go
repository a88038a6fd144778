package feed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestSlotsMove shards a cluster, moves slots back and forth, and gathers it. Consumers begin at each stage. Some follow slowly, and the
// others come back only when all data groups are gone.
func TestSlotsMove(t *testing.T) { harness.Simulated(t, testSlotsMove) }

func testSlotsMove(t *harness.T) {
	c := t.StartUnspread(4, feedOn()...)
	current := newConsumer(c.Nodes[0], "NOW")
	away := []*consumer{newConsumer(c.Nodes[0], "NOW", "COUNT", "9")}
	var slow []*consumer
	move := func(set string, to int) func() { return func() { c.Move(set, c.Nodes[to]) } }
	for i, step := range []func(){c.Spread, move("0-9000", 3), move("0-5000", 0), move("3000-12000", 3), c.Gather} {
		p := c.Nodes[i%len(c.Nodes)]
		appendToAll(p, strconv.Itoa(i))
		slow = append(slow, newConsumer(p, "COPY", "COUNT", "17"))
		away = append(away, newConsumer(p, "COPY", "COUNT", "60"))
		current.verify(c.Nodes...)
		step()
		current.expect(p, "current") // a move is not a change
		for _, s := range slow {
			s.read(p)
			s.read(c.Nodes[0])
		}
	}
	appendToAll(c.Nodes[0], "z")
	for _, p := range c.Nodes {
		p.Kill()
		p.Start().Ready()
	}
	for _, s := range append(slow, away...) {
		s.verify(c.Nodes...)
	}
}

func TestSpreadBlockAndFlush(t *testing.T) { harness.AlwaysSimulated(t, testSpreadBlockAndFlush) }

func testSpreadBlockAndFlush(t *harness.T) {
	cluster := t.StartSpread(4)
	p := cluster.Nodes[0]
	p.MustAll("CONFIG SET changes-keep-bytes 1mb")
	c := newConsumer(p, "NOW")
	key := cluster.KeyAt(cluster.NodeWithHomeNotOn(p), "k")
	conn, _ := connect(p, "PING")
	for i := range 3 {
		expect := block(p, conn, c)
		p.Must("SET", key, strconv.Itoa(i))
		began := time.Now()
		expect(fmt.Sprintf("[SET %s %d]", key, i))
		if time.Since(began) > 2*time.Millisecond {
			t.Errorf("the change of another node's group has taken %v", time.Since(began))
		}
	}
	appendToAll(p, "a")
	p.Must("FLUSHALL")
	appendToAll(p, "b")
	c.verify(cluster.Nodes...)
}

// TestGroupIsDown: a consumer gets the changes of the other groups without delay, even behind many changes that it does not want.
func TestGroupIsDown(t *testing.T) { harness.AlwaysSimulated(t, testGroupIsDown) }

func testGroupIsDown(t *harness.T) {
	harness.SkipIfShort(t)
	cluster := t.StartSpread(5, feedOn()...)
	c := newConsumer(cluster.Nodes[0], "NOW", "MATCH", "*wanted")
	dead := cluster.Groups()[1].Members[:2]
	healthy := cluster.Find("a group that keeps its majority", func(g harness.Group) bool {
		return g.Number != 0 && !(slices.Contains(g.Members, dead[0]) && slices.Contains(g.Members, dead[1]))
	})
	tag := "{" + cluster.KeyIn(healthy, "k") + "}"
	cluster.Node(dead[0]).Kill()
	cluster.Node(dead[1]).Kill()
	time.Sleep(20 * time.Second) // the elections
	p := cluster.Running()[0]
	p.ExpectError("CLUSTERDOWN", c.request()...)
	for range 10 {
		p.Must("SET", tag, strings.Repeat("x", 1<<20))
	}
	p.Must("SET", tag+"wanted", "v")
	for began := time.Now(); len(c.data) == 0; {
		c.read(p)
		if time.Since(began) > 100*time.Millisecond || c.status != "behind" {
			t.Fatalf("after %v the status is %s", time.Since(began), c.status)
		}
	}
	cluster.Node(dead[0]).Start().Ready()
	cluster.Node(dead[1]).Start().Ready()
	c.expect(p, "current")
}

// TestSalvage: a salvaged group may lack writes that a consumer has seen, so the consumer has to start over.
func TestSalvage(t *testing.T) { harness.AlwaysSimulated(t, testSalvage) }

func testSalvage(t *harness.T) {
	cluster := t.StartSpread(2, feedOn()...)
	p, other := cluster.Nodes[0], cluster.Nodes[1]
	before := newConsumer(p, "NOW")
	appendToAll(p, "a")
	before.verify(p)
	other.Kill()
	p.Must("RAFT", "DEMOTE", other.Addr) // before the leader of group 0 misses its majority
	cluster.Admin("RAFT", "ABANDON", "1", "2")
	p.Salvage(1, "COPY")
	p.Salvage(2, "COPY")
	cluster.Remove(other)
	p.ExpectError("CHANGESLOST", before.request()...)
	after := newConsumer(p, "COPY", "COUNT", "50")
	appendToAll(p, "b")
	after.verify(p)
}
