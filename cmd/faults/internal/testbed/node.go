// Package testbed represents a cluster under test as its operator sees it: nodes that can be started, stopped and harmed, a network that
// can be disturbed, and commands that show whether the cluster has recovered.
//
// It does not know how nodes run. Package faults implements [Machine] and [Network] with processes, and package simulator with nodes in
// simulated time.
package testbed

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// Machine runs one node. Only one goroutine at a time may use it. Methods without a comment are like those of node.Node.
type Machine interface {
	Start() error
	Kill()
	Suspend()
	Resume()
	Ended() bool
	Answers() bool
	SetClock(offset time.Duration) error

	// AllowExit sets whether the node may exit by itself from now on, for example because its disk is full. MayExit returns that setting.
	AllowExit(allowed bool)
	MayExit() bool
	Failure() error

	LosePower(*rand.Rand) error
	FillDisk(freeBytes int64) error
	FreeDisk() error
	Copy() error
	Damage(node.Damage, *rand.Rand) (where string, err error)
	// Renew empties the directory of a node that has stopped. If the node runs an older version, Renew also upgrades it, because the
	// cluster may have raised its feature level while the node was not a member.
	Renew() error

	// LogFile returns the path of the node's log.
	LogFile() string
	AwaitLog(substr string, timeout time.Duration) bool
	LastLogged(substr string) string
	CheckLog() error
}

// A Mortal is a Machine that knows exactly when its node has died.
type Mortal interface {
	// Deaths returns the times at which the node was killed or has exited, in ascending order. Any goroutine may call it.
	Deaths() []time.Time
}

// Network connects the nodes, which it knows by their IDs. Its faults do not affect clients.
type Network interface {
	// Drop drops packets on the link from each of senders to each of receivers. It replaces any earlier fault on these links.
	Drop(senders, receivers []string, loss network.Loss) error
	// Heal ends the faults of all links.
	Heal() error
}

// Links is a Network that also controls connections. Its methods are like those of network.Proxy. In the simulator, they also
// break the connections of clients.
type Links interface {
	Network
	Set(senders, receivers []string, l network.Link)
	Reset(nodes []string)
	CloseDialerSide(nodes []string)
}

// Node is a member of a cluster.
type Node struct {
	Machine
	ID        string
	Addr      string // where it listens for clients
	Announced string // the client address that it announces to others
	Redirects bool   // the node is in cluster mode
	Dialer    node.Dialer

	// MayBeDemoted and MayBeRemoved are set if the test has asked to demote or remove the node. The next Cluster.Recover undoes the change,
	// and clears them. All other nodes must recover unaided.
	MayBeDemoted, MayBeRemoved bool
}

// IDs returns the IDs of nodes.
func IDs(nodes []*Node) (list []string) {
	for _, n := range nodes {
		list = append(list, n.ID)
	}
	return list
}

// Connect opens a connection whose commands must all be answered within the timeout.
func (n *Node) Connect(timeout time.Duration) (*node.Client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return n.Dialer.Dial(ctx, n.Addr)
}

// Ask sends one command on a new connection, and returns the answer like node.Client.Do. Any goroutine may call it.
func (n *Node) Ask(timeout time.Duration, words ...string) (any, error) {
	c, err := n.Connect(timeout)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Do(words...)
}

// Status returns a field of RAFT STATUS.
func (n *Node) Status(name string) (string, error) {
	answer, err := n.Ask(5*time.Second, "RAFT", "STATUS")
	if err != nil {
		return "", err
	}
	text, ok := node.Field(answer, name).(string)
	if !ok {
		return "", fmt.Errorf("RAFT STATUS has no %s", name)
	}
	return text, nil
}

// Ready returns nil if the node serves clients.
func (n *Node) Ready() error {
	if n.Ended() {
		return node.ErrEnded
	}
	joined, err := n.Status("joined")
	if err == nil && joined != "1" {
		return errors.New("it has not caught up")
	}
	return err
}

// Revive is like Ready, except that a node that was allowed to exit is started again, as its operator would do. Restarting it once when the
// fault ends is not enough: a node whose disk was full may exit only after there is space again.
func (n *Node) Revive() error {
	if n.MayExit() && n.Ended() {
		if err := n.Start(); err != nil {
			return err
		}
	}
	err := n.Ready()
	if n.MayExit() && errors.Is(err, node.ErrEnded) {
		return errors.New("it has exited again")
	}
	return err
}

// Replace kills the node, and starts it with an empty directory.
func (n *Node) Replace() error {
	n.Kill()
	if err := n.Renew(); err != nil {
		return err
	}
	return n.Start()
}
