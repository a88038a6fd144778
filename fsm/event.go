package fsm

import "github.com/redraftdb/redraft/fsm/internal/call"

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
	EventTypeChanged = call.EventTypeChanged // it was replaced by a value of another type
)

// Observer is called for each keyspace event when it happens, under the machine's lock. The key is valid during the call. Several
// goroutines may call it at the same time, because reads report the keys that they do not find (EventMiss).
type Observer func(class EventClass, event string, db int, key []byte)

// Observe sets the function that chooses the observer. choose gets the cluster's value of notify-keyspace-events, and returns nil
// if no events are wanted. ok is false if the cluster has no value, and each node uses its own. The function is called under the
// machine's lock: now, and whenever the cluster's value may have changed. The next event is reported to the new observer.
func (m *Machine) Observe(choose func(value string, ok bool) Observer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.chooseObserver = choose
	m.updateObserver()
}

// updateObserver is called when the cluster's value of notify-keyspace-events may have changed.
func (m *Machine) updateObserver() {
	m.observer = nil
	if m.chooseObserver != nil {
		m.observer = m.chooseObserver(m.state.parameters.get(ParamEvents))
	}
}

// event reports a keyspace event to the observer, if there is one.
func (m *Machine) event(class EventClass, event string, db int, key []byte) {
	if m.observer != nil && m.told() {
		m.observer(class, event, db, key)
	}
}

// reportAdded makes the databases report keys that are added to them, and commands those that they overwrite, if there is an observer.
// It must be called before each item, and after databases were added, replaced or swapped.
func (m *Machine) reportAdded() {
	m.state.Observed = m.observer != nil
	if m.observer == nil {
		return
	}
	for i := len(m.added); i < len(m.state.Databases); i++ {
		m.added = append(m.added, func(key []byte) { m.event(EventNew, "new", i, key) })
	}
	for i, db := range m.state.Databases {
		db.OnAdd(m.added[i])
	}
}
