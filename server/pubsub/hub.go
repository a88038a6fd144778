package pubsub

import (
	"container/list"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/resp"
)

const (
	patternCost         = 5           // units of push.Budget for each pattern, in addition to the bytes that are compared
	unsubscribesPerLock = 256         // subscriptions to end per acquisition of the Hub's lock
	namesPerLock        = 4096        // names to list per acquisition of the Hub's lock
	maxCompared         = 400_000_000 // limit on the bytes that Matching compares; that many take one or two seconds
)

// Hub holds the subscriptions of a node and delivers messages.
type Hub struct {
	log   *slog.Logger
	len   atomic.Int64 // number of subscriptions. Publish does not lock the mutex if there are none
	bytes atomic.Int64 // see Size

	emptied atomic.Uint64 // see TimesEmptied

	// OnChange, if not nil, is called when the number of a topic's subscribers changes, with the Hub locked. It must not call the Hub.
	// It is set before the Hub is used.
	OnChange func(kind Kind, name string)

	mu       sync.Mutex
	topics   [Kinds]map[string]*topic
	patterns list.List    // of *topic, in the order of their first subscriptions
	visible  [Kinds]int   // how many topics clients can see; see topic.isVisible
	cutOff   [Kinds]entry // for each kind, the last entry that disconnected its subscribers; see cutOffKind

	grown  chan struct{} // see Interest; nil if it has not been called since the last channel was closed
	listed [Kinds]bool   // an Interest that was returned with grown lists the names of the kind
}

// topic is a channel, pattern or shard channel that has subscribers.
type topic struct {
	name    string
	members []*subscription
	hidden  int           // how many of the members are hidden
	element *list.Element // in Hub.patterns
}

// counted returns the number of a topic's subscribers, without the hidden ones.
func (t *topic) counted() int { return len(t.members) - t.hidden }

// isVisible reports whether clients may learn of a topic.
func (t *topic) isVisible() bool { return t.counted() > 0 && !fsm.IsMarkChannel(t.name) }

// An entry identifies an entry in the log of one group. Each group has its own budget, so the budget identifies the group.
type entry struct {
	budget *push.Budget
	index  uint64
}

// NewHub returns a Hub without subscriptions.
func NewHub(log *slog.Logger) *Hub { return &Hub{log: log} }

// Subscribe adds a subscription unless it already exists. It calls confirm before the client can get a message through the new
// subscription.
func (h *Hub) Subscribe(s *Subscriber, kind Kind, name string, confirm func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	defer confirm()
	h.add(s, kind, name, false)
	h.relieveStandIn(s, kind, name)
}

// add adds a subscription unless it already exists. The caller holds the Hub's lock.
func (h *Hub) add(s *Subscriber, kind Kind, name string, hidden bool) {
	if s.topics[kind][name] != nil {
		return
	}
	h.cutOff[kind] = entry{} // so that this subscriber is disconnected as well if it misses a message of the current entry
	t := h.topics[kind][name]
	if t == nil {
		t = &topic{name: name}
		if h.topics[kind] == nil {
			h.topics[kind] = map[string]*topic{}
		}
		h.topics[kind][name] = t
		h.topicAdded(kind)
		if kind == Pattern {
			t.element = h.patterns.PushBack(t)
		}
	}
	sub := &subscription{subscriber: s, topic: t, index: len(t.members), order: s.next, hidden: hidden}
	t.members = append(t.members, sub)
	if hidden {
		t.hidden++
	} else if t.counted() == 1 && t.isVisible() {
		h.visible[kind]++
	}
	if s.topics[kind] == nil {
		s.topics[kind] = map[string]*subscription{}
	}
	s.topics[kind][name] = sub
	s.next++
	s.count[kind].Add(1)
	h.bytes.Add(subscriptionBytes + int64(len(name)))
	s.bytes.Add(subscriptionBytes + int64(len(name)))
	h.changed(kind, name, 1)
}

// changed adds delta to the number of subscriptions, and calls OnChange. delta is negative if subscriptions have ended.
func (h *Hub) changed(kind Kind, name string, delta int64) {
	if h.len.Add(delta) == 0 {
		h.emptied.Add(1)
	}
	if h.OnChange != nil {
		h.OnChange(kind, name)
	}
}

// Unsubscribe removes a subscription if there is one. It calls confirm once the client can get no more messages through that subscription.
func (h *Hub) Unsubscribe(s *Subscriber, kind Kind, name string, confirm func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	if sub := s.topics[kind][name]; sub != nil {
		delete(s.topics[kind], name)
		h.returnToStandIn(s, kind, name)
		h.remove(sub, kind)
	}
	confirm()
}

// remove removes a subscription from its topic. The caller holds the Hub's lock.
func (h *Hub) remove(sub *subscription, kind Kind) {
	t, s := sub.topic, sub.subscriber
	if sub.hidden {
		t.hidden--
	} else if t.counted() == 1 && t.isVisible() {
		h.visible[kind]--
	}
	last := len(t.members) - 1
	t.members[sub.index] = t.members[last]
	t.members[sub.index].index = sub.index
	t.members[last] = nil
	t.members = t.members[:last]
	if last == 0 {
		delete(h.topics[kind], t.name)
		if t.element != nil {
			h.patterns.Remove(t.element)
		}
	}
	s.count[kind].Add(-1)
	h.bytes.Add(-subscriptionBytes - int64(len(t.name)))
	s.bytes.Add(-subscriptionBytes - int64(len(t.name)))
	h.changed(kind, t.name, -1)
}

// UnsubscribeAll removes all subscriptions of a client and ends its subscriber mode. Messages that are published meanwhile may
// still be delivered.
func (h *Hub) UnsubscribeAll(s *Subscriber) {
	s.mu.Lock()
	topics := s.topics
	s.topics = [Kinds]map[string]*subscription{}
	s.mu.Unlock()
	for kind, subs := range topics {
		h.removeAll(subs, Kind(kind))
	}
	s.mode.Store(false)
}

// removeAll removes subscriptions. Now and then it unlocks the Hub, so that entries that publish do not have to wait long.
func (h *Hub) removeAll(subs map[string]*subscription, kind Kind) {
	if len(subs) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	removed := 0
	for _, sub := range subs {
		removed++
		if removed%unsubscribesPerLock == 0 {
			h.mu.Unlock()
			runtime.Gosched()
			h.mu.Lock()
		}
		h.remove(sub, kind)
	}
}

// Publish delivers a message and returns the number of receivers. A client counts once for each of its subscriptions that match.
// The caller holds the lock of the machine that the budget belongs to.
func (h *Hub) Publish(p fsm.Publication, budget *push.Budget) (receivers int) {
	return h.PublishTo(Everyone, p, budget)
}

// PublishTo is like Publish, but delivers only to the subscribers in audience.
func (h *Hub) PublishTo(audience Audience, p fsm.Publication, budget *push.Budget) (receivers int) {
	if h.len.Load() == 0 {
		return 0
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.Shard {
		return h.send(audience, &p, budget, ShardChannel, h.topics[ShardChannel][string(p.Channel)], "smessage", p.Channel, p.Message)
	}
	receivers = h.send(audience, &p, budget, Channel, h.topics[Channel][string(p.Channel)], "message", p.Channel, p.Message)
	return receivers + h.publishToPatterns(audience, p, budget)
}

// publishToPatterns delivers a message to the subscribers of patterns. The caller holds the Hub's lock.
func (h *Hub) publishToPatterns(audience Audience, p fsm.Publication, budget *push.Budget) (receivers int) {
	if h.patterns.Len() == 0 || h.isCutOff(budget, Pattern) {
		return 0
	}
	left := budget.Left(push.PatternShare)
	compared := 0
	for e := h.patterns.Front(); e != nil; e = e.Next() {
		t := e.Value.(*topic)
		matches, steps := glob.MatchWithin([]byte(t.name), p.Channel, left-compared)
		compared += steps + patternCost
		if compared > left {
			h.cutOffKind(budget, Pattern, "comparing a channel with all patterns takes too long", p.Channel)
			break
		}
		if matches {
			budget.Spend(compared)
			receivers += h.send(audience, &p, budget, Pattern, t, "pmessage", []byte(t.name), p.Channel, p.Message)
			left = budget.Left(push.PatternShare)
			compared = 0
			if h.isCutOff(budget, Pattern) {
				break
			}
		}
	}
	budget.Spend(compared)
	return receivers
}

// send delivers a message to the subscribers of a topic, which may be nil, and returns the number of receivers. msgType is the first word
// of the message, such as "pmessage". The last two elements are the channel and the payload. The caller holds the Hub's lock.
func (h *Hub) send(audience Audience, p *fsm.Publication, budget *push.Budget, kind Kind, t *topic, msgType string,
	elements ...[]byte) (receivers int) {
	if t == nil || h.isCutOff(budget, kind) {
		return 0
	}
	share, size := push.ChannelShare, 0
	if kind == Pattern {
		share = push.PatternShare
	}
	for _, element := range elements {
		size += len(element)
	}
	m := push.NewSizedMessage(size, func(w *resp.Writer) {
		budget.Spend(size / push.BytesEncoded)
		w.Push(1 + len(elements))
		w.Text(msgType)
		for _, element := range elements {
			w.Bulk(element)
		}
	})
	perClient := push.ClientCost
	if !m.IsLarge() {
		perClient += size / push.BytesEncoded
	}
	if !budget.Allow(share, len(t.members)*perClient) {
		h.cutOffKind(budget, kind, "the messages of an entry take too long to send", elements[len(elements)-2])
		return 0
	}
	for _, sub := range t.members {
		if !sub.subscriber.isIn(audience) {
			continue
		}
		allowed, cost := sub.subscriber.mayGet(p)
		if cost > 0 && !budget.Allow(push.PatternShare, cost) {
			sub.subscriber.client.Disconnect()
		} else if allowed {
			sub.push(m, p)
			if !sub.hidden {
				receivers++
			}
		}
	}
	return receivers
}

// isCutOff reports whether the current entry has disconnected the subscribers of a kind.
func (h *Hub) isCutOff(budget *push.Budget, kind Kind) bool {
	return h.cutOff[kind].index != 0 && h.cutOff[kind] == entry{budget, budget.Entry()}
}

// cutOffKind disconnects all subscribers of a kind, because some of them miss a message of the current entry.
func (h *Hub) cutOffKind(budget *push.Budget, kind Kind, why string, channel []byte) {
	h.cutOff[kind] = entry{budget, budget.Entry()}
	h.log.Warn("subscribers disconnected: "+why, "of", [Kinds]string{"channels", "patterns", "shard channels"}[kind],
		"topics", len(h.topics[kind]), "channel", string(channel[:min(len(channel), 64)]), "entry", budget.Entry())
	h.disconnect(kind)
}

// DisconnectAll disconnects all subscribers, because this node has missed some messages. It may be called with a machine's lock held.
func (h *Hub) DisconnectAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for kind := range Kinds {
		h.disconnect(kind)
	}
}

// DisconnectExcept is like DisconnectAll, but ignores the subscriptions to the shard channels for which isServed returns true. It reports
// whether it has disconnected anybody.
func (h *Hub) DisconnectExcept(isServed func(shardChannel string) bool) (found bool) {
	for _, name := range h.Names(ShardChannel) {
		if isServed(name) {
			continue
		}
		for _, s := range h.subscribersOf(ShardChannel, name) {
			s.client.Disconnect()
			found = true
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disconnect(Channel)
	h.disconnect(Pattern)
	return found || len(h.topics[Channel]) > 0 || len(h.topics[Pattern]) > 0
}

// disconnect disconnects the subscribers of a kind. The caller holds the Hub's lock.
func (h *Hub) disconnect(kind Kind) {
	for _, t := range h.topics[kind] {
		for _, sub := range t.members {
			sub.subscriber.client.Disconnect()
		}
	}
}

// Names returns the names of a kind that have subscribers, in no particular order. Now and then it unlocks the Hub, so that entries that
// publish do not have to wait long.
func (h *Hub) Names(kind Kind) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	names := make([]string, 0, len(h.topics[kind]))
	seen := 0
	for name, t := range h.topics[kind] {
		seen++
		if t.counted() > 0 {
			names = append(names, name)
		}
		if seen%namesPerLock == 0 {
			h.mu.Unlock()
			runtime.Gosched()
			h.mu.Lock()
		}
	}
	return names
}

// Matching returns the names that match a pattern, in alphabetical order and without duplicates. A nil pattern matches everything. Matching
// modifies the names slice in place. ok is false if the comparison takes too long.
func Matching(names []string, pattern []byte) (matching []string, ok bool) {
	slices.Sort(names)
	names = slices.Compact(names)
	left := maxCompared
	if pattern != nil {
		names = slices.DeleteFunc(names, func(name string) bool {
			if left < 0 {
				return true
			}
			matches, compared := glob.MatchWithin(pattern, []byte(name), left)
			left -= compared
			return !matches
		})
	}
	return names, left >= 0
}

// Subscribers returns the number of clients that have subscribed to a name.
func (h *Hub) Subscribers(kind Kind, name []byte) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[kind][string(name)]; t != nil {
		return t.counted()
	}
	return 0
}

// Count returns the number of names of a kind that have subscribers.
func (h *Hub) Count(kind Kind) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.visible[kind]
}

// Len returns the total number of subscriptions.
func (h *Hub) Len() int64 { return h.len.Load() }

// TimesEmptied returns how often the last subscription has ended.
func (h *Hub) TimesEmptied() uint64 { return h.emptied.Load() }

// Size returns the approximate memory of all subscriptions in bytes.
func (h *Hub) Size() int64 { return h.bytes.Load() }
