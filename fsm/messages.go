package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/admission"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/components/tracking"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Publication is a message of PUBLISH or SPUBLISH.
type Publication = messages.Publication

// Readers says which subscribers get a Publication.
type Readers = messages.Readers

// The kinds of Readers.
const (
	AllReaders       = messages.AllReaders
	ClusteredReaders = messages.ClusteredReaders // only the clients in cluster mode
	PlainReaders     = messages.PlainReaders     // only the other clients
)

// EventReaders returns who gets the keyspace event that the Observer is being called with. Only the Observer may call it.
func (m *Machine) EventReaders() Readers { return messages.Of(m.core()).EventReaders() }

// Deliver sets the function that passes publications to this node's subscribers. The function is called under the machine's lock, in log
// order. If it is nil, publications are dropped.
func (m *Machine) Deliver(deliver func(p Publication) (receivers int)) {
	messages.Of(m.core()).Deliver(deliver)
}

// The messages with which a group marks the place of a transaction that has logitem.Arrival.Mark.
const (
	MarkBegin = messages.MarkBegin // the group's messages so far precede the transaction
	MarkEnd   = messages.MarkEnd   // the group's next messages follow the transaction
)

// MarkChannel returns the shard channel for the marks of a transaction that has the given logitem.Arrival.Mark.
func MarkChannel(mark uint64) string { return messages.MarkChannel(mark) }

// IsMarkChannel reports whether a name is a result of MarkChannel.
func IsMarkChannel(name string) bool { return messages.IsMarkChannel(name) }

// An Audience stands in for the subscribers while the messages of a script or transaction are held back.
type Audience = messages.Audience

// SetAudience sets the functions that count and disconnect subscribers.
func (m *Machine) SetAudience(a Audience) { messages.Of(m.core()).SetAudience(a) }

// OnCauses sets the function that is called, under the machine's lock, when the next messages must follow some entries of other groups.
// Its argument is like logitem.Arrival.Causes.
func (m *Machine) OnCauses(f func(causes string)) { m.core().OnCauses(f) }

// A Census reports how many subscribers channels and patterns have. PUBLISH answers with these numbers in a script, and with a token.
type Census = messages.Census

// MayCountSubscribers reports whether an item may use the numbers of a Census. It takes no lock.
func (m *Machine) MayCountSubscribers(item []byte) bool {
	return admission.MayCountSubscribers(m.core(), item)
}

// TellAfter suppresses the publications and keyspace events of all entries up to and including index. It is for entries that were already
// in the log when the node started.
func (m *Machine) TellAfter(index uint64) { messages.Of(m.core()).TellAfter(index) }

// Restored sets the function that is called, under the machine's lock, when a snapshot has replaced the state.
func (m *Machine) Restored(notify func()) { m.core().OnRestored(notify) }

// PassOn returns the item that carries a data group's message through group 0 to all nodes. p.From and p.Index must be set.
func PassOn(p Publication) []byte { return messages.PassOn(p) }

// EventClass is a class of keyspace events. The letters are those of notify-keyspace-events.
type EventClass = call.EventClass

// The classes of events.
const (
	EventGeneric = call.EventGeneric // of any type: del, expire, rename_from, …
	EventString  = call.EventString
	EventList    = call.EventList
	EventSet     = call.EventSet
	EventHash    = call.EventHash
	EventZSet    = call.EventZSet
	EventStream  = call.EventStream
	EventExpired = call.EventExpired // a key has expired
	EventEvicted = call.EventEvicted // a key was evicted
	EventNew     = call.EventNew     // a key was added
	EventMiss    = call.EventMiss    // a read did not find a key

	EventOverwritten = call.EventOverwritten // the whole value of a key was replaced
	EventTypeChanged = call.EventTypeChanged // a value was replaced by a value of another type
)

// Observer is called for each keyspace event when it happens, under the machine's lock.
type Observer = machine.Observer

// Observe sets the function that chooses the Observer of keyspace events. choose gets the cluster's value of notify-keyspace-events, with
// ok set to false if the cluster has no value. It returns nil if no events are wanted. It is called under the machine's lock: once
// immediately, and then whenever the value may have changed.
func (m *Machine) Observe(choose func(value string, ok bool) Observer) {
	messages.Of(m.core()).Observe(choose)
}

// ObserveReads sets a second Observer, which gets the events of reads outside entries instead of the first. Only the function that was passed
// to Observe may call it.
func (m *Machine) ObserveReads(o Observer) { m.core().SetReadObserver(o) }

// EventFilter is the value of notify-keyspace-events: which events are published, and where.
type EventFilter = messages.EventFilter

// ParseEvents parses a value of notify-keyspace-events.
func ParseEvents(value string) (f EventFilter, err error) { return messages.ParseEvents(value) }

// A Tracker learns which keys change, for clients of this node that cache what they have read.
type Tracker = tracking.Tracker

// Track sets the Tracker, or removes it if t is nil.
func (m *Machine) Track(t Tracker) { tracking.Of(m.core()).Track(t) }
