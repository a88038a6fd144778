package timing

import (
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/resp/client"
)

// A place is where an application runs: the node to which it connects, and the keys that it uses.
type place struct {
	t      *harness.T
	name   string
	node   *harness.Node
	tag    string // a hash tag, which decides the group of the keys
	farTag string // a hash tag of another group, if there is one
}

// replicatedPlaces returns the leader and a follower of a cluster with one group.
func replicatedPlaces(t *harness.T, nodes []*harness.Node) []place {
	leader := harness.Leader(t, nodes)
	return []place{
		{t, "leader", nodes[leader], "{leader}", "{leader}"},
		{t, "follower", nodes[(leader+1)%len(nodes)], "{follower}", "{follower}"},
	}
}

// shardedPlaces returns two places at the first node of a sharded cluster with at least four nodes: one in a group of which the node has a
// copy, and one in a group to which it must relay.
func shardedPlaces(t *harness.T, c *harness.SpreadCluster) []place {
	node := c.Nodes[0]
	near := "{" + c.KeyAt(node, "near") + "}"
	far := "{" + c.KeyAt(c.NodeWithHomeNotOn(node), "far") + "}"
	return []place{{t, "sharded", node, near, far}, {t, "relayed", node, far, near}}
}

func (p place) key(name string) string { return p.tag + p.name + ":" + name }

// connect returns a connection that is closed at the end of the test.
func (p place) connect() conn {
	return conn{p.t, harness.NewPipeline(p.t, p.node, p.tag).Conn}
}

// A conn is a connection that fails the test at any error. Any goroutine may own one.
type conn struct {
	t   *harness.T
	raw *client.Conn
}

const patience = time.Minute

func (c conn) send(words ...string) {
	_ = c.raw.SetDeadline(time.Now().Add(patience))
	if err := c.raw.Send(words...); err != nil {
		c.t.Errorf("%.80q: %v", words, err)
	}
}

func (c conn) receive() any {
	answer, err := c.raw.Receive()
	if err != nil {
		c.t.Errorf("a command has failed: %v", err)
	}
	return answer
}

func (c conn) do(words ...string) any {
	c.send(words...)
	return c.receive()
}

// number returns an integer reply, which may also be a string of digits. It returns 0 for anything else.
func number(answer any) int64 {
	if text, ok := answer.(string); ok {
		n, _ := strconv.ParseInt(text, 10, 64)
		return n
	}
	n, _ := answer.(int64)
	return n
}

// elements returns the elements of an array reply, and nil for anything else.
func elements(answer any) []any {
	array, _ := answer.([]any)
	return array
}

// withNow begins a script by setting the variable now to TIME in µs.
const withNow = "local t = redis.call('TIME') local now = t[1] * 1000000 + t[2] "

func micros(d time.Duration) string { return strconv.FormatInt(d.Microseconds(), 10) }

func millis(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
