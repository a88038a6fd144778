package peers

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/pubsub"
)

const (
	openTime     = 10 * time.Second // how long a request stays open if nothing changes
	answerBytes  = 32 << 10         // bytes of topics in an answer; the last topic may exceed it
	maxChanged   = 100_000          // changed topics that are kept for a node; beyond that, it gets a full listing
	maxNameBytes = 64 << 10         // longer names are not sent, and not counted on other nodes
)

// errAskAgain ends a request if a newer request has replaced it, or if the answers have to start over with a full listing.
var errAskAgain = errors.New("the request has to be repeated")

// topic is a channel, pattern or shard channel.
type topic struct {
	kind pubsub.Kind
	name string
}

// teller tells one other node about this node's subscriptions, in the answers to its requests.
type teller struct {
	mu        sync.Mutex         // may be locked while the Hub is, but not the other way round
	topics    map[topic]struct{} // topics that the node has yet to be told about; nil if it must be told about all of them
	maxTopics int                // if topics grows beyond this size, the node gets a full listing instead
	first     bool               // the next answer starts a full listing of the topics
	answers   uint64             // number of the last answer
	last      uint64             // equal to answers, or 0 if the next request must be answered with all topics
	changes   uint64             // counts the changes of subscriptions
	told      uint64             // the value of changes up to which the answers so far are complete
	known     uint64             // the value of changes up to which the node has acknowledged the answers
	silent    bool               // the node did not acknowledge changes in time, or is down
	replaced  chan struct{}      // closed when a newer request replaces the open request; nil if no request is open
	news      chan struct{}      // capacity 1; signals that there are topics to send
	progress  chan struct{}      // closed, and replaced, when known or silent changes
}

// newTeller returns a teller for a node that does not know any subscriptions yet. So changes starts at 1: the node still has to get its
// first listing.
func newTeller() *teller {
	return &teller{changes: 1, news: make(chan struct{}, 1), progress: make(chan struct{})}
}

// change notes that the number of a topic's subscribers has changed.
func (t *teller) change(x topic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changes++
	if t.topics == nil {
		return
	}
	t.topics[x] = struct{}{}
	if len(t.topics) > t.maxTopics {
		t.forget()
	}
	signal(t.news)
}

// forget ends the open request, and causes the next one to be answered with all topics. The caller holds the mutex.
func (t *teller) forget() {
	t.topics = nil
	t.last = 0
	signal(t.news)
}

// advance wakes the goroutines that are waiting in awaitAcknowledged. The caller holds the mutex.
func (t *teller) advance() {
	close(t.progress)
	t.progress = make(chan struct{})
}

// giveUp stops awaitAcknowledged from waiting for the node until its next request. The caller holds the mutex.
func (t *teller) giveUp() {
	t.silent = true
	t.forget()
	t.advance()
}

// down is called when requests to the node fail. It gives up on the node unless the node has a request open, which shows that it can still
// reach this node.
func (t *teller) down() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.replaced == nil && !t.silent {
		t.giveUp()
	}
}

// awaitAcknowledged waits until the node has acknowledged all changes so far. See Exchange.AwaitAcknowledged.
func (t *teller) awaitAcknowledged(ctx context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for changes := t.changes; t.known < changes && !t.silent; {
		progress := t.progress
		t.mu.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
		}
		t.mu.Lock()
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && t.known < changes && !t.silent {
			t.giveUp()
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// answer returns the answer to a request, as soon as there is something to tell.
func (t *teller) answer(ctx context.Context, q request, hub *pubsub.Hub) (*answer, error) {
	replaced := t.begin(q, hub)
	defer t.end(replaced)
	timeout := time.NewTimer(min(openTime, q.open))
	defer timeout.Stop()
	for waiting := true; waiting && !t.hasNews(); {
		select {
		case <-t.news:
		case <-timeout.C:
			waiting = false
		case <-replaced:
			return nil, errAskAgain
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	a, err := t.take(replaced)
	for i := range a.topics {
		a.topics[i].subscribers = hub.Subscribers(a.topics[i].kind, []byte(a.topics[i].name))
	}
	return a, err
}

// begin registers q as the open request, and returns a channel that is closed if a newer request replaces q. If q names the last answer,
// that answer counts as acknowledged. Otherwise begin starts a full listing of the topics.
func (t *teller) begin(q request, hub *pubsub.Hub) (replaced chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.replaced != nil {
		close(t.replaced)
	}
	replaced = make(chan struct{})
	t.replaced = replaced
	t.silent = false
	if q.last != 0 && q.last == t.last {
		t.known = t.told
		t.advance()
		return replaced
	}
	t.topics = map[topic]struct{}{}
	t.maxTopics = maxChanged
	t.first = true
	t.last = 0
	t.told = 0
	t.known = 0
	for kind := range pubsub.Kinds {
		t.mu.Unlock() // the Hub must not be locked while this mutex is held; changes in the meantime are added to topics
		names := hub.Names(kind)
		t.mu.Lock()
		t.maxTopics += len(names)
		for _, name := range names {
			if t.topics != nil {
				t.topics[topic{kind, name}] = struct{}{}
			}
		}
	}
	return replaced
}

// end unregisters the request for which begin returned replaced, unless a newer request has taken its place.
func (t *teller) end(replaced chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.replaced == replaced {
		t.replaced = nil
	}
}

// isAsked reports whether a request from the node is open.
func (t *teller) isAsked() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.replaced != nil
}

func (t *teller) hasNews() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.first || t.topics == nil || len(t.topics) > 0
}

// take moves pending topics into the next answer. The caller fills in their numbers of subscribers.
func (t *teller) take(replaced chan struct{}) (*answer, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.replaced != replaced || t.topics == nil {
		return &answer{}, errAskAgain
	}
	a := &answer{first: t.first}
	size := 0
	for x := range t.topics {
		if size >= answerBytes {
			a.more = true
			break
		}
		delete(t.topics, x)
		if len(x.name) <= maxNameBytes {
			a.topics = append(a.topics, count{topic: x})
			size += len(x.name) + 8 // plus an estimate for the kind, the length and the count
		}
	}
	t.answers++
	t.first = false
	t.last = t.answers
	a.number = t.answers
	if !a.more {
		t.told = t.changes
	}
	return a, nil
}

// signal sends to a channel of capacity 1 unless it is already full.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
