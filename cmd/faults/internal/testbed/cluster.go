package testbed

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Cluster is a cluster whose machines and network a test controls. Only one goroutine at a time may use it. Clients take a copy of Nodes
// when they start, and use the nodes only to open connections.
type Cluster struct {
	Nodes   []*Node // the first node is never in cluster mode, so it does not redirect clients
	Network Network
	Spread  bool // the cluster may be sharded
	// RootVoters is how many voters group 0 keeps while the cluster is sharded, if its zones call for fewer than usual. Otherwise it is 0.
	RootVoters int
	Journal    Journal
}

// ErrNoLeader means that no node knows a leader of group 0.
var ErrNoLeader = errors.New("nobody leads")

// Start starts all nodes for the first time, and waits until they are ready and have become voters (see AwaitVoters).
func (c *Cluster) Start() error {
	for _, n := range c.Nodes {
		if err := n.Start(); err != nil {
			return err
		}
	}
	for _, n := range c.Nodes {
		if err := Await(n.ID+" does not get ready", n.Ready); err != nil {
			return err
		}
	}
	return c.AwaitVoters()
}

// Node returns the node with the given ID, or nil.
func (c *Cluster) Node(id string) *Node {
	return c.find(func(n *Node) bool { return n.ID == id })
}

// Named returns the node that announces addr to clients, or nil.
func (c *Cluster) Named(addr string) *Node {
	return c.find(func(n *Node) bool { return n.Announced == addr })
}

func (c *Cluster) find(matches func(*Node) bool) *Node {
	if at := slices.IndexFunc(c.Nodes, matches); at >= 0 {
		return c.Nodes[at]
	}
	return nil
}

// Leader returns the leader of the newest term that any node reports, or nil if there is none.
func (c *Cluster) Leader() *Node {
	var leader *Node
	newest := int64(-1)
	for _, n := range c.Nodes {
		if !n.Answers() {
			continue
		}
		answer, err := n.Ask(time.Second, "RAFT", "STATUS")
		if err != nil {
			continue
		}
		id := TextField(answer, "leader_id")
		term, err := strconv.ParseInt(TextField(answer, "term"), 10, 64)
		if err == nil && id != "" && term > newest {
			newest = term
			leader = c.Node(id)
		}
	}
	return leader
}

// AskLeader sends a command to the leader, and retries it until it succeeds or Timeout has passed. An error begins with description.
func (c *Cluster) AskLeader(description string, words ...string) (answer any, err error) {
	err = Await(description, func() (err error) {
		leader := c.Leader()
		if leader == nil {
			return ErrNoLeader
		}
		answer, err = leader.Ask(Timeout, words...)
		return err
	})
	return answer, err
}

// Ask sends a command to the first node, and retries it until it succeeds or Timeout has passed. Reads are linearizable.
func (c *Cluster) Ask(words ...string) (answer any, err error) {
	err = Await(fmt.Sprintf("%.100q", strings.Join(words, " ")), func() error {
		conn, err := c.Nodes[0].Connect(Timeout)
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.Do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
			return err
		}
		answer, err = conn.Do(words...)
		return err
	})
	return answer, err
}

// AskNumber is like Ask, for a command whose answer is a number.
func (c *Cluster) AskNumber(words ...string) (int64, error) {
	answer, err := c.Ask(words...)
	number, ok := answer.(int64)
	if !ok && err == nil {
		return 0, fmt.Errorf("%v: the answer is %v", words, answer)
	}
	return number, err
}

// FeatureLevel returns the feature level of the cluster, or 0 if its first node is too old to have one.
func (c *Cluster) FeatureLevel() (int, error) {
	status, err := c.Ask("RAFT", "STATUS")
	level, _ := strconv.Atoi(TextField(status, "feature_level"))
	return level, err
}

// Failure returns an error if a node has ever exited by itself without being allowed to.
func (c *Cluster) Failure() (err error) {
	for _, n := range c.Nodes {
		err = errors.Join(err, n.Failure())
	}
	return err
}
