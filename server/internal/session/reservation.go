package session

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

// A reservation stands in for the subscriptions that a transaction is about to make. SUBSCRIBE runs after the transaction's commands on data,
// so without it the client would miss their messages, and those that others publish just after them.
//
//  1. reserve subscribes with a second pubsub.Subscriber. All messages for the client are held back. A subscription is hidden if an earlier
//     command of the transaction must not reach it or count it.
//  2. The commands on data run. Every group publishes marks before and after them (fsm.MarkChannel). Hidden subscriptions get nothing in
//     between, and fsm.MarkBegin drops what the group has sent to the reservation before.
//  3. release waits for the marks, and passes the messages on. It drops those of the reservation if the transaction has not run.
//  4. Each SUBSCRIBE takes over from the second subscriber, and end removes what is left.
//
// If the marks do not tell which messages follow the transaction, the client is disconnected.
type reservation struct {
	receiver
	standIn *pubsub.Subscriber
	resp3   bool
	marked  bool // the groups have been asked for marks

	mu       sync.Mutex
	held     []heldMessage
	size     int          // of held, in bytes
	running  map[int]bool // for each group that has sent a mark: whether its next messages are the transaction's own
	released bool
}

type heldMessage struct {
	encoded []byte
	source
}

// A source says how a message has reached a reservation. The zero value stands for a subscription that the client has already.
type source struct {
	isReserved bool
	isHidden   bool
	isLogged   bool // an entry has published it, and not a read
	group      int  // of that entry
}

// reserve returns the reservation for a transaction that keepOrder has accepted, or nil if it needs none. data is the transaction's call.
func (s *session) reserve(t *transaction, data *router.Call) *reservation {
	if len(t.reserved) == 0 {
		return nil
	}
	r := s.newReservation()
	hub, subscriber := s.node.Hub, s.subs.subscriber
	hasMarks := s.node.Machine.HasLevel(fsm.LevelDefaults)
	if hasMarks {
		// The other nodes count this subscription. So they keep their messages for this node, even if all its other ones are hidden.
		mark := max(1, rand.Uint64())
		hub.Reserve(subscriber, pubsub.ShardChannel, fsm.MarkChannel(mark))
		getsEvents := func(p plannedSubscription) bool { return mayMatchEvent(p.kind, p.name, "") }
		data.SetMark(mark, slices.ContainsFunc(t.reserved, getsEvents))
		r.marked = len(data.Queue) > 0
	}
	for _, planned := range t.reserved {
		s.listenForMisses(planned.kind, planned.name)
		switch {
		case !planned.isHidden:
			hub.Reserve(subscriber, planned.kind, planned.name)
		case hasMarks:
			hub.ReserveHidden(subscriber, planned.kind, planned.name)
		}
	}
	s.subs.changed = true
	s.subs.awaitPeers()
	return r
}

func (s *session) newReservation() *reservation {
	s.subs.awaitPublished(s.host.groups)
	s.outbox.Enable()
	r := &reservation{receiver: receiver{s}, resp3: s.out.RESP3(), running: map[int]bool{}}
	r.standIn = s.subs.subscriber.NewStandIn(r)
	s.subs.reservation.Store(r)
	s.client.OnTransactionRead = r.markRead
	return r
}

// markRead stands in for the marks when a transaction without writes runs outside the log. Then only group 0 has messages.
func (r *reservation) markRead() {
	r.mark(core.RootGroup, fsm.MarkBegin)
	r.mark(core.RootGroup, fsm.MarkEnd)
}

// mark handles a mark of a group.
func (r *reservation) mark(group int, message string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running[group] = message != fsm.MarkEnd
	if message != fsm.MarkBegin {
		return
	}
	r.held = slices.DeleteFunc(r.held, func(m heldMessage) bool { return m.isLogged && m.group == group })
	r.size = 0
	for _, m := range r.held {
		r.size += len(m.encoded)
	}
}

// Hold implements pubsub.Holder.
func (r *reservation) Hold(m *push.Message, p fsm.Publication, hidden bool) {
	if p.Shard { // a transaction cannot subscribe to shard channels
		r.mark(p.From, string(p.Message))
		return
	}
	r.push(m, source{isReserved: true, isHidden: hidden, isLogged: p.Index != 0, group: p.From})
}

// take keeps a message until release, or drops it. It returns false if the message is to be sent now.
func (r *reservation) take(m *push.Message, from source) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case from.isHidden && from.isLogged && r.running[from.group]:
	case r.released:
		return false
	case r.Closed():
	default:
		encoded := m.Bytes(r.resp3)
		r.held = append(r.held, heldMessage{encoded, from})
		r.size += len(encoded)
		if r.Overflows(r.size) {
			r.s.life.killed.Store(true)
			r.CutOff()
		}
	}
	return true
}

// release passes the held messages on. ran says whether the transaction has run. r may be nil.
func (r *reservation) release(ran bool) {
	switch {
	case r == nil:
		return
	case ran:
		arrived := r.awaitMarks()
		if !arrived || r.holdsUnplaced() {
			r.s.node.Log.Warn("client disconnected: this node cannot tell which messages follow its transaction", "client", r.s.id)
			r.Disconnect()
			ran = false
		}
	default:
		r.s.node.Hub.UnsubscribeAll(r.standIn)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.held {
		if ran || !m.isReserved {
			r.s.outbox.PushBytes(m.encoded)
		}
	}
	r.held = nil
	r.released = true
}

// awaitMarks waits until this node has delivered the messages up to the end of a transaction that has run. That is needed even without marks,
// because the transaction may unsubscribe again. It returns false if marks may still be missing after request-timeout.
func (r *reservation) awaitMarks() (arrived bool) {
	node, subs, set := r.s.node, &r.s.subs, r.s.host.groups
	if !node.ClusterMap().IsSpread() {
		subs.awaitPublished(set)
		if !r.marked || r.hasEnded(core.RootGroup) {
			return true
		}
	}
	giveUpAt := time.Now().Add(node.Settings.RequestTimeout())
	for !subs.catchUp(set) && r.marked {
		if r.Closed() || node.Stopping.Load() || time.Now().After(giveUpAt) {
			return false
		}
		groups.Sleep(node.Ctx, publishedRetry)
	}
	return true
}

// hasEnded reports whether a group has sent fsm.MarkEnd.
func (r *reservation) hasEnded(group int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	running, begun := r.running[group]
	return begun && !running
}

// holdsUnplaced reports whether a message comes from a group in which the transaction has had no part, because that group has just got its
// first slot, or lost its last one. If no group has sent a mark, the transaction is a retry with a token, and any place is right.
func (r *reservation) holdsUnplaced() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.running) > 0 && slices.ContainsFunc(r.held, func(m heldMessage) bool {
		_, hasMark := r.running[m.group]
		return m.isLogged && !hasMark
	})
}

// end must be called after release, when the transaction has been answered. r may be nil.
func (r *reservation) end() {
	if r != nil {
		r.s.node.Hub.EndStandIn(r.s.subs.subscriber)
		r.s.subs.reservation.Store(nil)
		r.s.client.OnTransactionRead = nil
		r.s.subs.changed = true
	}
}
