package main

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/watch"
)

// The names of the nodes that clients are connected to. Only the waiters of thisNode are registered with the machine.
const (
	thisNode  = "here"
	otherNode = "there"
)

// clients are the clients of a node that the machine keeps track of between entries.
type clients struct {
	watcher watch.Watcher
	watched []byte // the watched keys from Machine.Vouch, for a transaction that has not been proposed yet
	waiters []*fsm.Waiter
	// tails has at most one client for each stream, because the machine wakes the clients of one stream in no particular order.
	tails map[string]*fsm.Tail
}

// watch takes the next step of a client that uses WATCH. Other entries come between the steps, and may change the keys.
func (n *node) watch() {
	m, c := n.machine, &n.clients
	n.record(topicCalls, "watcher", m.CountWatched(&c.watcher), m.Marked(&c.watcher))
	switch {
	case c.watched != nil:
		item, _ := n.transaction(c.watched)
		n.proposeAll(item)
		c.watched = nil
	case m.CountWatched(&c.watcher) == 0:
		m.Watch(&c.watcher, n.database(), n.words("<generic> <expiring>"))
	case n.oneIn(3):
		calls := []fsm.Call{n.newCall(n.commands.read()), n.newCall(n.commands.read())}
		unchanged := m.Consistent(&c.watcher, n.Int64N(50), n.Uint64(), calls)
		n.recordCalls(unchanged, calls)
	default:
		watched, same := m.Vouch(&c.watcher)
		n.record(topicCalls, "vouched", watched, same)
		c.watched = watched
		m.Unwatch(&c.watcher)
	}
}

// block applies a blocking command for a new client. If there are then more than six such clients, the oldest gives up.
func (n *node) block() {
	c := n.expand(n.oneOf(
		"BLPOP|BRPOP <queue> <queue> 0|0.3|5",
		"BLMOVE <queue> <queue>|<list> LEFT RIGHT 0|0.3|5",
		"BLMPOP 0|0.3 1 <queue> LEFT COUNT 2",
		"BZPOPMIN <ranking> 0|0.3|5",
		"XREADGROUP GROUP g0 c1 BLOCK 0|300|5000 STREAMS <stream> >",
		"XREADGROUP GROUP g0 c1 BLOCK 3000 CLAIM 500 STREAMS <stream> >",
	))
	w := &fsm.Waiter{Out: n.newSink()}
	w.Origin = logitem.Origin{Node: n.oneOf(thisNode, thisNode, otherNode), Incarnation: 1, Session: 1, Request: n.unique()}
	w.Wake = func() {
		n.record(topicCalls, "woken", w.Origin.Request, w.Lost, w.TimedOut)
		n.record(topicReplies, "waited", w.Origin.Request, w.Out.(*sink).String())
	}
	if w.Origin.Node == thisNode {
		n.machine.Await(w)
	}
	n.proposeAll(fsm.Blocking(w.Origin, n.database(), c.args))
	if w.Origin.Node == thisNode {
		n.machine.Sent(w, n.index)
	}

	n.clients.waiters = append(n.clients.waiters, w)
	if len(n.clients.waiters) > 6 {
		n.unblockOldest()
	}
}

func (n *node) unblockOldest() {
	w := n.clients.waiters[0]
	n.clients.waiters = n.clients.waiters[1:]
	if n.oneIn(2) {
		n.propose(fsm.Unblock(w.Origin, n.oneOf(fsm.UnblockTimeout, fsm.UnblockError, fsm.UnblockRefusal)))
	}
	answered := n.machine.Leave(w)
	n.record(topicCalls, "left", w.Origin.Request, answered, w.Lost, w.TimedOut)
}

// tail starts an XREAD BLOCK, in place of the previous one on the same stream.
func (n *node) tail() {
	m, c := n.machine, &n.clients
	if c.tails == nil {
		c.tails = map[string]*fsm.Tail{}
	}
	key := n.key("stream")
	previous := c.tails[key]
	if previous != nil {
		answered := m.Unfollow(previous)
		n.record(topicCalls, "unfollowed", key, answered)
		delete(c.tails, key)
	}

	t := &fsm.Tail{Call: n.newCall(n.expand("XREAD COUNT 3 BLOCK 0|500 STREAMS " + key + " $|$|$|0"))}
	t.Wake = func() {
		n.record(topicCalls, "tail-woken", key)
		n.recordCalls(nil, []fsm.Call{t.Call})
	}
	timeout, waits := m.Follow(t, n.Int64N(50), n.Uint64())
	n.recordCalls([]any{timeout, waits}, []fsm.Call{t.Call})
	if waits {
		c.tails[key] = t
	}
}

// changePresence tells the machine that a node with waiting clients has gone away, come back or restarted.
func (n *node) changePresence() {
	name := n.oneOf(thisNode, otherNode)
	switch n.IntN(8) {
	case 0:
		n.propose(fsm.NodeAway(name))
	case 1:
		n.propose(fsm.DropWaiting(name, n.Uint64N(3)))
	case 2:
		n.propose(fsm.NodeReturned(name, 2))
	default:
		n.propose(fsm.NodeReturned(name, 1))
	}
	m := n.machine
	watched, awaited, needed := m.AwaitedKeys(name)
	n.record(topicCalls, "presence", m.Served(), m.NeedsReturn(name, 1), m.Waits(name, 2), m.Deadlines(name), watched, awaited, needed)
}
