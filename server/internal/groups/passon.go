package groups

import (
	"context"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
)

// This file has the way in which the messages of a data group reach other nodes below fsm.LevelDefaults, while some nodes may be unable to
// fetch them (fetching.go). The group's leader passes each message on through group 0, at most once.

// passBytes is how many bytes of messages of a group may wait to be passed on. Further messages are dropped.
const passBytes = 32 << 20

// A passQueue holds the messages that are waiting to be passed on through group 0, each encoded as a log item.
type passQueue struct {
	wake chan struct{} // has a capacity of 1

	mu      sync.Mutex
	items   [][]byte
	bytes   int
	dropped int
}

// passOn queues a message for group 0, if a node that is not among stayingVoters has a subscriber for it. Subscribers in cluster mode do
// not need keyspace events from other nodes. The leader does not know the mode of a subscriber, so it assumes that all nodes have the same
// cluster-enabled and plain-port as it does.
func (g *Copy) passOn(p fsm.Publication) {
	mapped := g.node.ClusterMap().Group(g.Number)
	mode := g.node.ClusterMode
	isLocalEvent := p.Event && mode != nil && !mode.PlainPort
	if mapped == nil || isLocalEvent || g.node.Peers.Receivers(p, g.Budget, stayingVoters(mapped)) == 0 {
		return
	}
	p.From = g.Number
	p.Index = g.Machine.Applying()
	if p.Index == 0 {
		return // an event caused by a read, which concerns only this node
	}
	g.passing.add(fsm.PassOn(p))
}

// add appends an item, or drops it if the queue is full.
func (q *passQueue) add(item []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes >= passBytes {
		q.dropped++
	} else {
		q.items = append(q.items, item)
		q.bytes += len(item)
	}
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take removes and returns as many queued items as fit into one proposal. dropped is how many messages were dropped since the last call.
func (q *passQueue) take() (items [][]byte, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n, size := 0, 0
	for n < len(q.items) && (n == 0 || size+len(q.items[n]) <= core.BatchBytes) {
		size += len(q.items[n])
		n++
	}
	items, dropped = q.items[:n:n], q.dropped
	q.items = q.items[n:]
	q.bytes -= size
	q.dropped = 0
	if len(q.items) == 0 {
		q.items = nil
	}
	return items, dropped
}

// proposeMessages proposes the items that passQueue.take returned to group 0.
func (g *Copy) proposeMessages(items [][]byte) (err error) {
	ctx, cancel := context.WithTimeout(g.Ctx, g.node.Settings.RequestTimeout()+core.TimeFor(len(items[0])))
	defer cancel()
	if g.node.NeedsParts(len(items[0])) { // such an item is always alone
		_, err = g.set.proposeInParts(ctx, core.RootGroup, items[0])
	} else {
		_, _, err = g.set.ProposeTo(ctx, core.RootGroup, items...)
	}
	return err
}

// passMessagesOn proposes the queued messages to group 0, in order, until the node drops the group.
func (g *Copy) passMessagesOn() {
	for failing := false; ; {
		items, lost := g.passing.take()
		if len(items) > 0 && g.proposeMessages(items) != nil {
			lost += len(items)
		}
		if lost > 0 && !failing {
			g.node.Log.Warn("subscribers at nodes that are not members of a group miss messages: group 0 does not take them in time",
				"group", g.Number, "messages", lost)
		}
		if len(items) > 0 || lost > 0 {
			failing = lost > 0
			continue
		}
		select {
		case <-g.passing.wake:
		case <-g.Ctx.Done():
			return
		}
	}
}

// A messageSource decides whether subscribers get the messages of an entry from this node's copy of a data group, or through group 0. A
// node that leaves the group gets them both ways for a while. It switches at the first entry that group 0 delivers before the copy does.
type messageSource struct {
	mu         sync.Mutex
	lastOwn    uint64 // the index of the last entry whose messages came from the copy
	passedFrom uint64 // the index of the first entry whose messages came through group 0; 0 if there is none
}

// takesOwn reports whether to deliver a message that the copy itself produces while applying the entry at index.
func (m *messageSource) takesOwn(index uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.passedFrom != 0 && index >= m.passedFrom {
		return false
	}
	m.lastOwn = max(m.lastOwn, index)
	return true
}

// takesPassed reports whether to deliver a message of the entry at index that comes through group 0, while the node is leaving the group or
// after it has left.
func (m *messageSource) takesPassed(index uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.passedFrom == 0 && index > m.lastOwn {
		m.passedFrom = index
	}
	return m.passedFrom != 0 && index >= m.passedFrom
}

func (m *messageSource) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.passedFrom = 0
}

// takesPassed reports whether the subscribers of this node get a message that comes from a data group through group 0. A node that stays in
// the group accepts only the messages that its own copy skipped, which are those up to groupMessages.told.
func (s *Set) takesPassed(p fsm.Publication) bool {
	hosted := s.Hosted(p.From)
	if hosted == nil {
		former, _ := s.formerSources.Load(p.From)
		return former == nil || former.(*messageSource).takesPassed(p.Index)
	}
	mapped := s.node.ClusterMap().Group(p.From)
	stays := mapped != nil && slices.Contains(mapped.Members, s.node.ID)
	return p.Index <= hosted.told.Load() || (!stays && hosted.source.takesPassed(p.Index))
}
