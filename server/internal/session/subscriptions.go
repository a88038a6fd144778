package session

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/tap"
	"github.com/redraftdb/redraft/server/pubsub"
)

// subscriptions holds what a client listens to. It also makes a new subscription wait for earlier writes (awaitPublished), and its
// confirmation wait until the other nodes count the subscriber (awaitPeers).
type subscriptions struct {
	node   *core.Node
	client *router.Client

	subscriber     *pubsub.Subscriber
	reservation    atomic.Pointer[reservation] // nil except during EXEC
	monitoring     bool                        // MONITOR was called
	wantsMisses    bool                        // the session listens to core.Node.Misses
	changed        bool                        // subscriptions have begun or ended; see awaitPeers
	published      bool                        // awaitPublished has waited in this batch
	publishedAfter uint64                      // index of the session's last write at that time
}

const (
	publishedTimeout = time.Second           // how long SUBSCRIBE waits for a leader before it subscribes anyway
	publishedRetry   = 20 * time.Millisecond // the pause between attempts
)

// awaitPublished waits until this node has delivered the messages that were acknowledged before the current batch of commands, and those of
// the session's own writes. So a subscription that begins gets none of them, and one that ends has got them all. It waits only once per
// batch, unless the session has written since the last wait.
func (sub *subscriptions) awaitPublished(set *groups.Set) {
	wroteAt := sub.client.WroteAt(core.RootGroup)
	if sub.published && sub.publishedAfter == wroteAt {
		return
	}
	sub.published = true
	sub.publishedAfter = wroteAt
	sub.catchUp(set) // if this node has lost contact, its subscribers are disconnected in due course
}

// catchUp waits for a limited time until this node has delivered the messages that all groups have committed. It reports whether it has.
func (sub *subscriptions) catchUp(set *groups.Set) (done bool) {
	hasDataGroups := set.AwaitMessages(sub.client.Deadline.Begin(publishedTimeout))
	sub.client.Deadline.End()
	ctx := sub.client.Deadline.Begin(min(publishedTimeout, sub.node.Settings.RequestTimeout()))
	defer sub.client.Deadline.End()
	for sub.node.Cluster().WaitLinearizable(ctx, core.RootGroup, false) != nil {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(publishedRetry):
		}
	}
	set.AwaitHeldMessages(ctx)
	return hasDataGroups && ctx.Err() == nil
}

// subscriptionsTimeout is the longest that a client waits for the other nodes to learn of its subscriptions.
const subscriptionsTimeout = time.Second

// awaitPeers waits until the other nodes know which subscriptions of this session have begun and ended. It is called before the client gets
// the confirmations, and before the session executes commands whose replies may depend on them.
func (sub *subscriptions) awaitPeers() {
	if sub.changed {
		sub.changed = false
		sub.node.Peers.AwaitAcknowledged(sub.client.Deadline.Begin(subscriptionsTimeout))
		sub.client.Deadline.End()
	}
}

// listen makes the client listen to the other nodes through a tap, unless it is in cluster mode: such a client connects to each node itself.
func (sub *subscriptions) listen(t *tap.Tap, l tap.Listener) {
	if !sub.client.Options.Clustered {
		t.Listen(sub.client.Deadline.Begin(subscriptionsTimeout), l)
		sub.client.Deadline.End()
	}
}

// mayMatchEvent reports whether a subscription may get a keyspace event with the given name, or any keyspace event if event is empty. Of a
// pattern it considers only the literal text at both ends, so it may report true by mistake.
func mayMatchEvent(kind pubsub.Kind, name, event string) bool {
	const special = `*?[]\`
	if kind == pubsub.ShardChannel {
		return false
	}
	head, tail := name, name
	isOpen := kind == pubsub.Pattern && strings.ContainsAny(name, special)
	if isOpen {
		head = name[:strings.IndexAny(name, special)]
		tail = name[strings.LastIndexAny(name, special)+1:]
	}
	begins := func(prefix string) bool {
		return strings.HasPrefix(head, prefix) || (isOpen && strings.HasPrefix(prefix, head))
	}
	ends := event == "" || strings.HasSuffix(tail, ":"+event) || (isOpen && strings.HasSuffix(event, tail))
	return begins("__keyspace@") || (begins("__keyevent@") && ends)
}
