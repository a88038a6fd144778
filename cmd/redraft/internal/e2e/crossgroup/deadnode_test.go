package crossgroup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// deadWorkers are blocking commands, each with a command that feeds its key, the reply to that, and a command that shows that nothing was taken.
var deadWorkers = []struct{ wait, feed, fed, check, want string }{
	{"BRPOP #a 0", "LPUSH #a job", "1", "LLEN #a", "1"},
	{"BLMPOP 0 2 #none #b LEFT", "EVAL return_redis.call('rpush','#b','job') 1 #unrelated", "1", "LLEN #b", "1"},
	{"BLMOVE #c #taken LEFT LEFT 0", "RAFT ONCE token RPUSH #c job", "1", "LLEN #c", "1"},
	{"BZPOPMIN #d 0", "ZADD #d 1 job", "1", "ZCARD #d", "1"},
	{"XREADGROUP GROUP g c BLOCK 0 NOACK STREAMS #e >", "XADD #e 1-1 f v", "1-1", "XREADGROUP GROUP g d STREAMS #e >", "[[#e [[1-1 [f v]]]]]"},
}

// checkDeadWorkers blocks workers at a node, and makes it fail. What a client of another node then pushes must stay, or go to a live worker.
// Each kind of worker is the first to be fed after one of the failures, because the leader dismisses them all at once.
func checkDeadWorkers(p *place, first int, victim, other *harness.Node, fail func()) {
	producer, live := p.connect(other), p.connect(other)
	producer.run("FLUSHALL", "OK", "XGROUP CREATE #e g $ MKSTREAM", "OK")
	for _, w := range deadWorkers {
		p.connect(victim).send(w.wait)
	}
	p.connect(victim).send("BLPOP #shared 0")
	pause()
	live.send("BLPOP #shared 0")
	pause()
	fail()
	for _, w := range slices.Concat(deadWorkers[first:], deadWorkers[:first]) {
		producer.run(w.feed, w.fed, w.check, w.want)
	}
	producer.run("MULTI", "OK", "RPUSH #shared 1 2", "QUEUED", "EXEC", "[2]")
	live.expect("[#shared 1]")
	producer.run("LRANGE #shared 0 -1", "[2]")
}

// TestDeadWorkers: the node of blocked clients is a follower, a read-only replica or the leader of a cluster with one group.
func TestDeadWorkers(t *testing.T) { harness.AlwaysSimulated(t, testDeadWorkers) }

func testDeadWorkers(t *harness.T) {
	nodes := t.StartCluster(3)
	replica := t.NewNode("replica", "--join", nodes[0].Addr, "--replica", "yes").Start().Ready()
	p := &place{t: t}
	for first := range deadWorkers {
		p.keys = strings.NewReplacer("#", "{k}", "token", fmt.Sprint("token", first))
		at := harness.Leader(t, nodes)
		leader, follower, third := nodes[at], nodes[(at+1)%3], nodes[(at+2)%3]
		victim := []*harness.Node{follower, replica, follower, follower, leader}[first]
		other := []*harness.Node{leader, third, third, leader, third}[first]
		if first == 2 || first == 3 {
			var resume func()
			checkDeadWorkers(p, first, victim, other, func() { resume = victim.Stall() })
			victim.Kill()
			resume()
		} else {
			checkDeadWorkers(p, first, victim, other, victim.Kill)
		}
		victim.Start().Ready()
	}
	harness.Agree(t, nodes)
}

// TestDeadRelayingNode: the clients' node has no copy of the group, and dies or hangs. The member that runs their commands stays up.
func TestDeadRelayingNode(t *testing.T) { harness.AlwaysSimulated(t, testDeadRelayingNode) }

func testDeadRelayingNode(t *harness.T) {
	c := t.StartSpread(4)
	root := c.RootLeader()
	victim := c.Nodes[slices.IndexFunc(c.Nodes, func(n *harness.Node) bool { return n != root })]
	far := c.NodeWithHomeNotOn(victim)
	p := &place{t: t, keys: strings.NewReplacer("#", "{"+c.KeyAt(far, "dead")+"}")}
	var resume func()
	checkDeadWorkers(p, 0, victim, far, func() { resume = victim.Stall() })
	victim.Kill()
	resume()
}

// TestWorkersOfStalledNode: a node does not answer for a while. Its clients get the elements that were pushed meanwhile, each only once.
func TestWorkersOfStalledNode(t *testing.T) { harness.AlwaysSimulated(t, testWorkersOfStalledNode) }

func testWorkersOfStalledNode(t *harness.T) {
	p := newPlace(t, t.StartSpread(4), "stalled")
	relayed, across, producer := p.connect(p.node), p.connect(p.node), p.connect(p.far)
	relayed.send("BLPOP #a 0")
	across.send("BLPOP @b #b 0")
	pause()
	resume := p.node.Stall()
	producer.run("RPUSH #a 1 2", "2", "RPUSH #b 1 2", "2", "LLEN #a", "2", "LLEN #b", "2")
	time.Sleep(100 * time.Millisecond)
	resume()
	relayed.expect("[#a 1]")
	across.expect("[#b 1]")
	producer.run("LRANGE #a 0 -1", "[2]", "LRANGE #b 0 -1", "[2]")
}

// TestLiveWorkersAtFollowers: the leader's questions change neither the order of live clients, nor that a push and its pop are atomic.
func TestLiveWorkersAtFollowers(t *testing.T) { harness.Simulated(t, testLiveWorkersAtFollowers) }

func testLiveWorkersAtFollowers(t *harness.T) {
	nodes := t.StartCluster(3, harness.AvoidElections()...)
	var workers []harness.Pipeline
	for i := range 6 {
		workers = append(workers, harness.NewPipeline(t, nodes[i%3], "k"))
		workers[i].Send("BLPOP @ 0")
		pause()
	}
	for i, w := range workers {
		harness.NewPipeline(t, nodes[i/2], "k").Run(fmt.Sprint("RPUSH @ ", i), "1", "LPOP @", "<nil>")
		w.Expect(fmt.Sprintf("[@ %d]", i))
	}
}
