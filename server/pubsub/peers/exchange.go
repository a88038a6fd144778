// Package peers lets the nodes of a cluster tell each other how many subscribers their channels have. The replies to PUBLISH and
// PUBSUB contain these numbers. The messages themselves go through the log (package pubsub).
//
// Each node has a copy of the subscriptions of every other node: the topics (channels, patterns and shard channels), each with its number
// of subscribers. To keep a copy up to date, a node always has a request open on the other node:
//
//  1. The request names the last answer that the asking node has received, and so acknowledges it.
//  2. The other node answers as soon as topics have changed since that answer. The answer has these topics and their current numbers. If
//     the request does not name the last answer, because a node restarted or an answer was lost, the answers start over with all topics.
//  3. A client's subscribe or unsubscribe is confirmed once every connected node has acknowledged it (Exchange.AwaitAcknowledged).
//     So whoever publishes after that gets the right number, from any node.
//  4. A node that does not acknowledge a change in time is no longer waited for until its next request. If two requests to a node fail in a
//     row, the node counts as down, and the copy of its subscriptions is dropped.
//
// A node that runs an earlier version does not understand these requests. It is treated as down.
package peers

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

// Cluster is what an Exchange needs from the cluster.
type Cluster interface {
	// Others returns the ids of the other members.
	Others() []string
	// Ask sends a request to Exchange.Answer of another member, and returns the answer.
	Ask(ctx context.Context, id string, request []byte) ([]byte, error)
}

// Exchange exchanges subscriptions with the other nodes. Use New to create an Exchange. Its methods may be called from any goroutine.
type Exchange struct {
	// Fatal receives the panics of goroutines that the Exchange has started. If it is nil, the panic propagates. Set it before the first
	// use.
	Fatal func(error)

	hub     *pubsub.Hub
	log     *slog.Logger
	run     uint64                  // a random number that changes whenever this node restarts
	peers   atomic.Pointer[[]*peer] // the other nodes; only Run changes the list
	listed  chan struct{}           // closed when Run has filled in peers for the first time
	refresh chan struct{}           // capacity 1; makes Run update peers immediately
	tallies tallies
}

// peer is another node.
type peer struct {
	id    string
	end   context.CancelFunc            // stops the goroutine that asks the node
	told  *teller                       // tells the node about this node's subscriptions
	heard atomic.Pointer[subscriptions] // the copy of the node's subscriptions; nil while the node is down
	up    chan struct{}                 // capacity 1; signals that the node has sent a request
}

// New returns an Exchange for the subscriptions in hub, which must not have any yet.
func New(hub *pubsub.Hub, log *slog.Logger) *Exchange {
	e := &Exchange{hub: hub, log: log, run: rand.Uint64(), listed: make(chan struct{}), refresh: make(chan struct{}, 1)}
	e.peers.Store(new([]*peer))
	e.tallies.active = map[*Tally]struct{}{}
	hub.OnChange = func(kind pubsub.Kind, name string) {
		e.tallies.change(topic{kind, name})
		for _, p := range *e.peers.Load() {
			p.told.change(topic{kind, name})
		}
	}
	return e
}

// Run exchanges subscriptions with all members until ctx ends. It is called once.
func (e *Exchange) Run(ctx context.Context, c Cluster) {
	var asking sync.WaitGroup
	defer asking.Wait()
	defer panics.Catch(e.Fatal, nil) // runs before asking.Wait, which blocks until ctx ends
	for first := true; ; first = false {
		for _, p := range e.list(c.Others()) {
			askCtx, cancel := context.WithCancel(ctx)
			p.end = cancel
			asking.Go(panics.Guard(e.Fatal, func() { e.ask(askCtx, c, p) }))
		}
		if first {
			close(e.listed)
		}
		select {
		case <-e.refresh:
		case <-ctx.Done():
			return
		}
	}
}

// RefreshMembers makes Run look for members that were added or removed. It does not block. It should be called about once a second.
func (e *Exchange) RefreshMembers() { signal(e.refresh) }

// list updates the list of the other nodes, and returns those that are new.
func (e *Exchange) list(ids []string) (added []*peer) {
	var peers []*peer
	for _, p := range *e.peers.Load() {
		if !slices.Contains(ids, p.id) {
			p.end()
			defer e.tallies.changeAll() // when the node is no longer listed
		}
	}
	for _, id := range ids {
		p := e.peer(id)
		if p == nil {
			p = &peer{id: id, told: newTeller(), up: make(chan struct{}, 1)}
			added = append(added, p)
		}
		peers = append(peers, p)
	}
	e.peers.Store(&peers)
	return added
}

// peer returns the node with the given id, or nil.
func (e *Exchange) peer(id string) *peer {
	for _, p := range *e.peers.Load() {
		if p.id == id {
			return p
		}
	}
	return nil
}

// awaitPeer is like peer, but waits until the node is a member, or ctx ends.
func (e *Exchange) awaitPeer(ctx context.Context, id string) (*peer, error) {
	for {
		if p := e.peer(id); p != nil {
			return p, nil
		}
		e.RefreshMembers()
		select {
		case <-time.After(pauseStarting):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// AwaitAcknowledged waits until the other nodes know the current subscriptions of this node, or until ctx ends. If the deadline of ctx
// passes, it gives up on the nodes that have not acknowledged the subscriptions: later calls do not wait for such a node until it sends its
// next request. Run must have been called.
func (e *Exchange) AwaitAcknowledged(ctx context.Context) {
	select {
	case <-e.listed:
	case <-ctx.Done():
	}
	for _, p := range *e.peers.Load() {
		p.told.awaitAcknowledged(ctx)
	}
}

// Receivers returns how many clients of the other nodes receive a message. It leaves out the nodes whose IDs are in skipIDs. The caller
// holds the lock of the machine that the budget belongs to. If comparing the channel with all patterns takes too long, the count is too
// low.
func (e *Exchange) Receivers(m fsm.Publication, budget *push.Budget, skipIDs []string) (n int) {
	kind := pubsub.Channel
	if m.Shard {
		kind = pubsub.ShardChannel
	}
	for _, p := range *e.peers.Load() {
		if s := p.heard.Load(); s != nil && s.topics.Load() > 0 && !slices.Contains(skipIDs, p.id) {
			n += s.subscribers(kind, m.Channel)
			if !m.Shard {
				n += s.matching(m.Channel, budget)
			}
		}
	}
	return n
}

// Any reports whether a client of another node has a subscription. It leaves out the nodes whose IDs are in skipIDs.
func (e *Exchange) Any(skipIDs ...string) bool {
	return slices.ContainsFunc(*e.peers.Load(), func(p *peer) bool {
		s := p.heard.Load()
		return s != nil && s.topics.Load() > 0 && !slices.Contains(skipIDs, p.id)
	})
}

// Subscribers returns how many clients of the other nodes have subscribed to a name.
func (e *Exchange) Subscribers(kind pubsub.Kind, name []byte) (n int) {
	for _, p := range *e.peers.Load() {
		if s := p.heard.Load(); s != nil {
			n += s.subscribers(kind, name)
		}
	}
	return n
}

// AppendNames appends the names of a kind that have subscribers on other nodes. A name may be appended several times.
func (e *Exchange) AppendNames(names []string, kind pubsub.Kind) []string {
	for _, p := range *e.peers.Load() {
		if s := p.heard.Load(); s != nil {
			names = s.appendNames(names, kind)
		}
	}
	return names
}
