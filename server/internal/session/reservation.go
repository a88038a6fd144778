package session

import (
	"slices"
	"sync"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A reservation stands in for the subscriptions that a transaction is about to make. SUBSCRIBE runs after the transaction's commands on data,
// so without it the client would miss their messages, and those that others publish just after them.
//
//  1. reserve subscribes with a second pubsub.Subscriber. All messages for the client are held back.
//  2. The commands on data run.
//  3. release passes the messages on, but drops those of the reservation if the transaction has not run.
//  4. Each SUBSCRIBE takes over from the second subscriber, and end removes what is left.
type reservation struct {
	receiver
	standIn *pubsub.Subscriber
	resp3   bool

	mu       sync.Mutex
	held     []heldMessage
	size     int // of held, in bytes
	released bool
}

type heldMessage struct {
	encoded    []byte
	isReserved bool
}

// reserve returns the reservation for an authorized transaction, or nil if it needs none.
func (s *session) reserve(t *transaction) (r *reservation) {
	for _, q := range t.queue[:t.reservedBefore()] {
		kind := s.host.rules[q.Index].hooks.subscribes
		if kind == nil || q.refused != "" {
			continue
		}
		if r == nil {
			r = s.newReservation()
		}
		for _, name := range q.args[1:] {
			s.node.Hub.Reserve(s.subs.subscriber, *kind, bigcopy.String(name))
		}
	}
	if r != nil {
		s.subs.changed = true
		s.subs.awaitPeers()
	}
	return r
}

// reservedBefore returns the position in the queue before which subscriptions are reserved. That is the last command on data. But a
// subscription between the last write and a read is not reserved if the transaction publishes, because it must not get that message.
func (t *transaction) reservedBefore() int {
	isData := func(q queued) bool { return q.Route != commands.OnSession }
	publishes := slices.ContainsFunc(t.queue, func(q queued) bool { return isData(q) && q.Spec.Is(command.PubSub) })
	for i, q := range slices.Backward(t.queue) {
		if isData(q) && (q.Writes() || !publishes) {
			return i
		}
	}
	return 0
}

func (s *session) newReservation() *reservation {
	s.subs.awaitPublished(s.host.groups)
	s.outbox.Enable()
	r := &reservation{receiver: receiver{s}, resp3: s.out.RESP3()}
	r.standIn = s.subs.subscriber.NewStandIn(r)
	s.subs.reservation.Store(r)
	return r
}

// Push implements pubsub.Client.
func (r *reservation) Push(m *push.Message) { r.push(m, true) }

// hold keeps a message until release. It returns false if that has been called.
func (r *reservation) hold(m *push.Message, isReserved bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.released:
		return false
	case r.Closed():
	default:
		encoded := m.Bytes(r.resp3)
		r.held = append(r.held, heldMessage{encoded, isReserved})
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
		r.s.subs.awaitPublished(r.s.host.groups) // the transaction may unsubscribe again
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

// end must be called after release, when the transaction has been answered. r may be nil.
func (r *reservation) end() {
	if r != nil {
		r.s.node.Hub.EndStandIn(r.s.subs.subscriber)
		r.s.subs.reservation.Store(nil)
		r.s.subs.changed = true
	}
}
