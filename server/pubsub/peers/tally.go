package peers

import (
	"sync"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/pubsub"
)

// maxCensusBytes limits a census, so that it fits into an entry along with any proposal. That is enough for 500,000 channels.
const maxCensusBytes = 6 << 20

// A Tally follows the numbers of subscribers on all nodes, and reports their changes. The leader of a group has one, to keep the group's
// replicated copy of these numbers up to date. Its methods must not be called concurrently.
type Tally struct {
	exchange *Exchange

	// These fields are guarded by tallies.mu.
	changed    map[topic]struct{} // the topics that have yet to be reported; nil if all must be
	maxChanged int                // if changed grows beyond this size, all topics are reported instead
}

// tallies are the tallies whose field changed is not nil.
type tallies struct {
	mu     sync.Mutex // may be locked while the Hub is, but not the other way round
	active map[*Tally]struct{}
}

// change notes that the number of a topic's subscribers has changed on some node.
func (ts *tallies) change(x topic) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for t := range ts.active {
		t.changed[x] = struct{}{}
		if len(t.changed) > t.maxChanged {
			ts.forget(t)
		}
	}
}

// changeAll notes that any number may have changed.
func (ts *tallies) changeAll() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for t := range ts.active {
		ts.forget(t)
	}
}

// forget makes a tally start over. The caller holds the mutex.
func (ts *tallies) forget(t *Tally) {
	t.changed = nil
	delete(ts.active, t)
}

// NewTally returns a Tally. It need not be closed.
func (e *Exchange) NewTally() *Tally { return &Tally{exchange: e} }

// StartOver makes the next census replace all numbers.
func (t *Tally) StartOver() {
	ts := &t.exchange.tallies
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.forget(t)
}

// Next returns the numbers that have changed since the last call, or nil if none has. What exceeds maxCensusBytes is left for the next call.
func (t *Tally) Next() *fsm.Census {
	e := t.exchange
	startsOver := t.activate()
	if startsOver {
		for kind := range pubsub.Kinds {
			t.addAll(kind, e.AppendNames(e.hub.Names(kind), kind))
		}
	}
	topics, ok := t.take()
	switch {
	case !ok:
		return t.Next()
	case !startsOver && len(topics) == 0:
		return nil
	}
	census := &fsm.Census{Replaces: startsOver}
	for _, x := range topics {
		name := []byte(x.name)
		subscribers := e.hub.Subscribers(x.kind, name) + e.Subscribers(x.kind, name)
		if x.kind == pubsub.Pattern {
			census.AddPattern(x.name, subscribers)
		} else {
			census.AddChannel(x.name, x.kind == pubsub.ShardChannel, subscribers)
		}
	}
	return census
}

// activate makes the tally follow the changes, and reports whether it did not before.
func (t *Tally) activate() (startsOver bool) {
	ts := &t.exchange.tallies
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.changed != nil {
		return false
	}
	t.changed = map[topic]struct{}{}
	t.maxChanged = maxChanged
	ts.active[t] = struct{}{}
	return true
}

// addAll adds names to the topics that have yet to be reported. It does nothing if the tally must start over again.
func (t *Tally) addAll(kind pubsub.Kind, names []string) {
	ts := &t.exchange.tallies
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if t.changed == nil {
		return
	}
	t.maxChanged += len(names)
	for _, name := range names {
		t.changed[topic{kind, name}] = struct{}{}
	}
}

// take removes and returns as many changed topics as fit into a census. ok is false if the tally must start over.
func (t *Tally) take() (topics []topic, ok bool) {
	const recordBytes = 12 // at most, without the name of a pattern
	ts := &t.exchange.tallies
	ts.mu.Lock()
	defer ts.mu.Unlock()
	size := 0
	for x := range t.changed {
		if size >= maxCensusBytes {
			return topics, true
		}
		delete(t.changed, x)
		if x.kind == pubsub.Pattern && len(x.name) > maxNameBytes {
			continue
		}
		topics = append(topics, x)
		size += recordBytes
		if x.kind == pubsub.Pattern {
			size += len(x.name)
		}
	}
	if len(topics) > keptTopics {
		t.changed = map[topic]struct{}{}
	}
	return topics, t.changed != nil
}

// keptTopics is the number of topics above which a tally replaces its map, because a map never shrinks.
const keptTopics = 1024
