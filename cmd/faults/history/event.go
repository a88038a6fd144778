// Package history records the commands and replies of a cluster's clients, and checks whether such a
// history is possible.
//
// A client adds an [Event] to the [History] for each command. When the run is over and the final values are known,
// [History.Check] looks for violations: [keyModel] checks the events of each key with Porcupine, and [monotonicValue] checks
// values that only ever grow. For these values, [checkAcrossKeys] also checks the order of pipelines, and that transactions are atomic.
// A search is one event, which [readsOf] turns into a read of each key.
package history

import (
	"bufio"
	"encoding/json"
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// Outcome says whether a command was applied, as far as its client knows.
type Outcome int

// The outcomes. An Unknown command may be applied at any later time, or never.
const (
	Acknowledged Outcome = iota
	NotApplied
	Unknown
)

// Event is one command and its reply.
type Event struct {
	Client      int           `json:"client"`
	Conn        int           `json:"conn"` // number of the connection, over the whole run
	Node        string        `json:"node"` // the node's ID
	Level       string        `json:"level"`
	Words       []string      `json:"words"`
	Called      time.Duration `json:"called"`   // since the run began
	Returned    time.Duration `json:"returned"` // 0 if the outcome is unknown
	Outcome     Outcome       `json:"outcome"`
	Answer      string        `json:"answer"`            // as text; an error begins with its code
	AfterExpiry bool          `json:"settled,omitempty"` // called long after every TTL had run out

	// Seq counts the requests of a connection that sends without waiting for replies, starting at 1. The commands of a transaction or
	// script have the same number. It is 0 on other connections.
	Seq int `json:"seq,omitempty"`
	// BySlot is set if the connection keeps its order only among the commands of one slot, as in cluster mode.
	BySlot bool `json:"by_slot,omitempty"`
}

// Verb is the command's name.
func (e *Event) Verb() string { return e.Words[0] }

func (e *Event) key() string { return e.Words[1] }

// reads reports whether the command changes nothing.
func (e *Event) reads() bool {
	switch e.Verb() {
	case "GET", "HGET", "HGETALL", "HLEN", "LRANGE", "PTTL", "FT.SEARCH":
		return true
	}
	return false
}

// linear reports whether the event is part of the single order that all clients agree on. That is true of every write, and of every read at
// a linearizable level.
func (e *Event) linear() bool { return !e.reads() || strings.HasPrefix(e.Level, "linearizable") }

// String returns the event in a readable form.
func (e *Event) String() string {
	answer := e.Answer
	if e.Outcome == Unknown {
		answer = "?"
	}
	return strings.Join(e.Words, " ") + " -> " + answer
}

// History holds the events of all clients of a run. Add, Connection and Count may be called concurrently, the other methods only when the
// clients have stopped.
type History struct {
	Began time.Time // Called and Returned count from here

	mu     sync.Mutex
	events []*Event
	conns  int
}

// Add records an event. The events of a connection must be added in the order in which they were sent.
func (h *History) Add(e *Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, e)
}

// Connection returns the number of a new connection.
func (h *History) Connection() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns++
	return h.conns
}

// Count returns the number of events for which match returns true.
func (h *History) Count(match func(*Event) bool) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := 0
	for _, e := range h.events {
		if match(e) {
			n++
		}
	}
	return n
}

// Events returns the events in the order in which they were added.
func (h *History) Events() iter.Seq[*Event] { return slices.Values(h.events) }

// Keys returns the sorted keys of all events whose key begins with prefix.
func (h *History) Keys(prefix string) []string {
	seen := map[string]bool{}
	var keys []string
	for _, e := range h.events {
		if key := e.key(); strings.HasPrefix(key, prefix) && !seen[key] {
			seen[key] = true
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// byKey returns the events of each key that begins with prefix, in the order of the calls.
func (h *History) byKey(prefix string) map[string][]*Event {
	byKey := map[string][]*Event{}
	for _, e := range h.events {
		if strings.HasPrefix(e.key(), prefix) {
			byKey[e.key()] = append(byKey[e.key()], e)
		}
	}
	for _, list := range byKey {
		slices.SortStableFunc(list, func(a, b *Event) int { return int(a.Called - b.Called) })
	}
	return byKey
}

// Save writes the history to a file, a line of JSON for each event.
func (h *History) Save(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	enc := json.NewEncoder(w)
	for _, e := range h.events {
		if err := enc.Encode(e); err != nil {
			_ = f.Close()
			return err
		}
	}
	if err := w.Flush(); err != nil {
		_ = f.Close()
		return err
	}
	return f.Close()
}

// AnswerText formats a reply in the form that the models (see keyModel) use: null is "nil", and the fields of a hash are sorted. answer is
// a string, an int64, nil, or a slice of answers.
func AnswerText(verb string, answer any, err error) string {
	list, isList := answer.([]any)
	switch {
	case err != nil:
		return err.Error()
	case answer == nil && !isList:
		return "nil"
	case verb == "HGETALL":
		var pairs []string
		for i := 0; i+1 < len(list); i += 2 {
			pairs = append(pairs, fmt.Sprintf("%v=%v", list[i], list[i+1]))
		}
		slices.Sort(pairs)
		return strings.Join(pairs, " ")
	case verb == "LRANGE" && isList:
		return listText(list)
	case verb == "FT.SEARCH" && len(list) > 0:
		return searchText(list)
	case verb == "PTTL":
		if ms, ok := answer.(int64); ok {
			return ttlText(ms)
		}
	}
	return fmt.Sprint(answer)
}

// listText concatenates the tokens in a list, so that the list looks like a string to which the same tokens were appended.
func listText(list []any) string {
	var b strings.Builder
	for _, token := range list {
		fmt.Fprint(&b, token)
	}
	return orNil(b.String())
}

// ttlText returns the part of PTTL's answer that does not depend on the time.
func ttlText(ms int64) string {
	switch ms {
	case -2:
		return "no key"
	case -1:
		return "no deadline"
	}
	return "deadline"
}
