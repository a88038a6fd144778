// Package node runs a complete redraft node inside a Go program. The redraft command is one such program.
//
// [Start] returns a running node, [Node.Ready] waits until it serves all commands, and [Node.Close] stops it. Clients connect to
// [Node.Addr], or within the process through [Node.Dial]. Any number of nodes can run in one process; each needs its own directory and
// ports. A node does not handle signals, read environment variables or exit the process: [Node.Wait] reports whatever stopped it. Package
// nodetest starts whole clusters for tests. docs/embedding.md is the guide.
//
// A node starts in four steps:
//
//  1. It opens the ports for clients, Sentinel clients and HTTP. Clients wait, and get -LOADING if startup takes a long time.
//  2. Package cluster opens the stores, and creates a cluster or joins one.
//  3. The node catches up with the cluster. Meanwhile clients get stale reads.
//  4. It serves all commands, until Close, SHUTDOWN or a fatal error stops it.
//
// It stops in this order: it disconnects the clients, transfers the leadership, closes the stores, and closes the HTTP port. After CLUSTER
// MEET, REPLICAOF and a few errors it then restarts automatically, and the same Node remains valid.
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
)

// ErrStopped is returned by Start, Ready and Dial when the node has stopped without an error.
var ErrStopped = errors.New("the node has stopped")

// Node is a running node. Its methods may be called from any goroutine.
type Node struct {
	options Options
	running context.Context // ends when the program asks the node to stop; its cause is a shutdownRequest
	stop    context.CancelCauseFunc
	grace   context.Context // ends when a shutdown must no longer wait for a snapshot or another leader
	hurry   context.CancelFunc

	done     chan struct{} // closed when the node has stopped for good. Until then, only Node.run uses err and closeErr
	err      error         // for Wait
	closeErr error         // for Close

	mu      sync.Mutex
	current *instance     // the latest start's instance; nil between starts, and after the last one
	addr    string        // the client address; see Addr
	changed chan struct{} // closed and replaced when there is a new instance, or the instance has made progress
}

// Start starts a node, and returns when it has locked its directory and opened its ports. It does not wait for other nodes.
//
// ctx covers the whole life of the node: when ctx ends, the node shuts down as with Close, and logs the cause of ctx as the reason. With
// the parameter shutdown-safe-timeout, it first waits until it is safe to stop.
func Start(ctx context.Context, o Options) (*Node, error) {
	if ctx.Err() != nil {
		return nil, fmt.Errorf("%w: %w", ErrStopped, context.Cause(ctx))
	}
	n := &Node{options: o.withDefaults(), done: make(chan struct{}), changed: make(chan struct{})}
	n.running, n.stop = context.WithCancelCause(context.Background())
	n.grace, n.hurry = context.WithCancel(context.Background())
	unwatch := context.AfterFunc(ctx, func() { n.stopWhenSafe(context.Cause(ctx).Error()) })
	go func() {
		defer close(n.done)
		defer unwatch()
		n.err = n.run()
	}()
	if _, err := n.await(context.Background(), func(in *instance) bool { return in.bound.Load() }); err != nil {
		return nil, err
	}
	return n, nil
}

// Ready waits until the node has caught up with its cluster, and serves all commands. That requires a majority of the voters to be running.
// If the node stops first, Ready returns the error of Wait, or ErrStopped.
func (n *Node) Ready(ctx context.Context) error {
	_, err := n.await(ctx, (*instance).isServing)
	return err
}

// Addr returns the address at which clients and joining nodes reach this node, host:port.
func (n *Node) Addr() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.addr
}

// Status is what a node knows about its cluster. In a sharded cluster it describes group 0. The RAFT STATUS command gives more detail.
type Status struct {
	ID       string // this node's ID
	LeaderID string // empty if the node does not know of a leader
	Voters   int    // the number of voting members, whether or not they are running
}

// Status returns the node's view of its cluster, which may be out of date. It is zero unless the node is ready.
func (n *Node) Status() (s Status) {
	n.mu.Lock()
	in := n.current
	n.mu.Unlock()
	if in == nil || !in.isServing() {
		return s
	}
	s.ID = in.node.ID()
	s.LeaderID = in.node.Status(0).LeaderID
	for _, m := range in.node.Members(0) {
		if m.Voter {
			s.Voters++
		}
	}
	return s
}

// Dial returns a client connection to the node that uses no port and no TLS. The node treats it like one from 127.0.0.1, so passwords and
// ACLs apply. While the node is restarting, Dial waits. If the node has stopped, Dial fails as Ready does.
func (n *Node) Dial(ctx context.Context) (net.Conn, error) {
	for {
		in, err := n.await(ctx, func(in *instance) bool { return in.ctx.Err() == nil })
		if err != nil {
			return nil, err
		}
		if conn, err := in.dial(ctx); err == nil || in.ctx.Err() == nil {
			return conn, err
		}
	}
}

// Wait waits until the node has stopped. It returns nil after Close, Kill, the command SHUTDOWN, or the end of Start's context. Otherwise
// it returns the reason, such as a failed disk or a broken invariant. The error for a broken invariant may be a *panics.Error, which has
// the stack.
func (n *Node) Wait() error {
	<-n.done
	return n.err
}

// Close shuts the node down, and waits until it has stopped. A leader first tries to transfer its leadership, until ctx ends or
// shutdown-timeout has passed. If Close returns nil, the node has left no goroutines or open files behind. Close may be called more than
// once, and after the node has stopped on its own.
func (n *Node) Close(ctx context.Context) error {
	n.stop(&shutdownRequest{why: "the program has closed it"})
	defer context.AfterFunc(ctx, n.hurry)()
	<-n.done
	return n.closeErr
}

// Kill is like Close, but clients and the other nodes see a crash: the node does not transfer its leadership, and its connections are
// simply dropped.
func (n *Node) Kill() error {
	n.stop(&shutdownRequest{why: "the program has killed it", kill: true})
	n.hurry()
	<-n.done
	return n.closeErr
}

// await waits until the current instance meets a condition, and returns that instance.
func (n *Node) await(ctx context.Context, condition func(*instance) bool) (*instance, error) {
	for {
		n.mu.Lock()
		in, changed := n.current, n.changed
		n.mu.Unlock()
		if in != nil && condition(in) {
			return in, nil
		}
		select {
		case <-changed:
		case <-n.done:
			return nil, cmp.Or(n.err, ErrStopped)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// publish makes an instance the current one, and wakes the callers of await.
func (n *Node) publish(in *instance) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.current = in
	if in != nil {
		n.addr = in.options.Addresses.Client
	}
	close(n.changed)
	n.changed = make(chan struct{})
}
