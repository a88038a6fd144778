package peers

import (
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

const (
	maxCopyBytes = 128 << 20 // approximate memory limit for the copy of a node's subscriptions; further topics are not counted
	topicBytes   = 64        // memory of a topic in a copy, without the name
	patternCost  = 5         // units of push.Budget for each pattern, in addition to the bytes that are compared
)

// subscriptions is a copy of another node's subscriptions.
type subscriptions struct {
	topics atomic.Int64 // number of topics; if there are none, PUBLISH looks no further

	mu      sync.RWMutex
	numbers [pubsub.Kinds]map[string]int // subscriber counts, by name
	bytes   int
}

func newSubscriptions() *subscriptions {
	s := &subscriptions{}
	for kind := range s.numbers {
		s.numbers[kind] = map[string]int{}
	}
	return s
}

// set stores the subscriber counts from an answer.
func (s *subscriptions) set(topics []count) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range topics {
		names := s.numbers[c.kind]
		_, exists := names[c.name]
		size := topicBytes + len(c.name)
		switch {
		case c.subscribers == 0 && exists:
			delete(names, c.name)
			s.bytes -= size
			s.topics.Add(-1)
		case c.subscribers == 0:
		case exists:
			names[c.name] = c.subscribers
		case s.bytes+size > maxCopyBytes: // the copy is full, so the topic is not counted
		default:
			names[c.name] = c.subscribers
			s.bytes += size
			s.topics.Add(1)
		}
	}
}

// subscribers returns how many clients have subscribed to a name.
func (s *subscriptions) subscribers(kind pubsub.Kind, name []byte) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.numbers[kind][string(name)]
}

// matching returns how many subscriptions to patterns match a channel. It stops early if the push.CountShare of the budget runs out.
func (s *subscriptions) matching(channel []byte, budget *push.Budget) (n int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.numbers[pubsub.Pattern]) == 0 {
		return 0
	}
	left, compared := budget.Left(push.CountShare), 0
	for pattern, subscribers := range s.numbers[pubsub.Pattern] {
		matches, steps := glob.MatchWithin([]byte(pattern), channel, left-compared)
		compared += steps + patternCost
		if compared > left {
			break
		}
		if matches {
			n += subscribers
		}
	}
	budget.Spend(compared)
	return n
}

// appendNames appends the names of a kind.
func (s *subscriptions) appendNames(names []string, kind pubsub.Kind) []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for name := range s.numbers[kind] {
		names = append(names, name)
	}
	return names
}
