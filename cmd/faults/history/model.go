package history

import (
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// keyState is the state of a key in the model: a string, a hash as its sorted fields and values, or the version of a document. If text
// is empty, the key does not exist.
type keyState struct {
	text string
	// expiresFrom is the earliest time at which the key may expire, counted from the start of the run. 0 means that the key has no TTL.
	expiresFrom time.Duration
}

// keyModel checks the events of one key. It makes these assumptions about the expiry of keys:
//
//   - A key that got a TTL d from a command called at t exists at least until t + minLifetime(d). minLifetime allows for leader
//     timestamps that run ahead. In a run that sets clocks, minLifetime is 0, because timestamps may jump forward with a new leader.
//   - From then on the key may expire at any moment, but only once, and for all clients: after one client has found it gone, no
//     client may find it again.
//   - The key may outlive its TTL as long as no leader's clock advances. So it must be gone only for an event with AfterExpiry set,
//     which was called long after the last expiry time, when all faults were over.
type keyModel struct {
	minLifetime func(d time.Duration) time.Duration
}

// normalClocks is the value of keyModel.minLifetime for runs that leave the clocks alone. Timestamps run at most a tenth faster than real
// time. A command may have to wait before it gets its timestamp, but that only makes its key expire later. The 20 ms allow for rounding.
func normalClocks(d time.Duration) time.Duration { return max(0, d-d/10-20*time.Millisecond) }

// changedClocks is the value of keyModel.minLifetime for runs that set the clocks.
func changedClocks(time.Duration) time.Duration { return 0 }

// model converts keyModel to a Porcupine model.
func (m keyModel) model() porcupine.Model {
	seed := maphash.MakeSeed()
	n := porcupine.NondeterministicModel{
		Hash:              func(state any) uint64 { return maphash.Comparable(seed, state.(keyState)) },
		Init:              func() []any { return []any{keyState{}} },
		Step:              func(state, input, _ any) []any { return m.step(state.(keyState), input.(*Event)) },
		DescribeOperation: func(input, _ any) string { return input.(*Event).String() },
		DescribeState:     func(state any) string { return fmt.Sprintf("%+v", state) },
	}
	return n.ToModel()
}

// step returns the states that a key may have after an event. It returns no states if the event's answer is impossible.
func (m keyModel) step(s keyState, e *Event) []any {
	var states []any
	mayHaveExpired := s.expiresFrom != 0 && (e.Outcome == Unknown || e.Returned >= s.expiresFrom)
	if mayHaveExpired {
		states = m.appendIfMatches(states, keyState{}, e)
	}
	if !mayHaveExpired || !e.AfterExpiry {
		states = m.appendIfMatches(states, s, e)
	}
	return states
}

// appendIfMatches appends the state that results from applying an event to state s, if the event's answer matches.
func (m keyModel) appendIfMatches(states []any, s keyState, e *Event) []any {
	answer, next := m.apply(s, e)
	if e.Outcome != Unknown && e.Answer != answer {
		return states
	}
	if next.text == "" {
		next.expiresFrom = 0
	}
	return append(states, next)
}

// apply returns the answer of an event's command in state s, and the state after it.
func (m keyModel) apply(s keyState, e *Event) (string, keyState) {
	switch e.Verb() {
	case "DEL":
		return oneIf(s.text != ""), keyState{}
	case "PEXPIRE":
		if s.text == "" {
			return "0", s
		}
		return "1", m.withTTL(s, e, e.Words[2])
	case "PERSIST":
		return oneIf(s.expiresFrom != 0), keyState{text: s.text}
	case "PTTL":
		return s.ttl(), s
	}
	if isDocument(e.key()) {
		return applyDocument(s, e)
	}
	if strings.HasPrefix(e.key(), "hash:") {
		return applyHash(s, e.Words)
	}
	return m.applyText(s, e)
}

// withTTL returns s with a TTL of ms milliseconds, counted from the event's call.
func (m keyModel) withTTL(s keyState, e *Event, ms string) keyState {
	n, _ := strconv.Atoi(ms)
	s.expiresFrom = max(1, e.Called+m.minLifetime(time.Duration(n)*time.Millisecond))
	return s
}

func (s keyState) ttl() string {
	switch {
	case s.text == "":
		return ttlText(-2)
	case s.expiresFrom == 0:
		return ttlText(-1)
	}
	return ttlText(0)
}

// orNil returns text, or the answer "nil" if text is empty.
func orNil(text string) string {
	if text == "" {
		return "nil"
	}
	return text
}

func oneIf(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

func (m keyModel) applyText(s keyState, e *Event) (string, keyState) {
	w := e.Words
	switch w[0] {
	case "GET":
		return orNil(s.text), s
	case "SET":
		next := keyState{text: w[2]}
		switch {
		case len(w) > 4: // PX ms
			next = m.withTTL(next, e, w[4])
		case len(w) > 3: // KEEPTTL
			next.expiresFrom = s.expiresFrom
		}
		return "OK", next
	case "APPEND":
		s.text += w[2]
		return strconv.Itoa(len(s.text)), s
	case "GETEX":
		next := s
		switch {
		case s.text == "":
		case len(w) > 3: // PX ms
			next = m.withTTL(s, e, w[3])
		default: // PERSIST
			next.expiresFrom = 0
		}
		return orNil(s.text), next
	case "INCR":
		n, ok := integer(s.text)
		if !ok {
			return "ERR value is not an integer or out of range", s
		}
		s.text = strconv.FormatInt(n+1, 10)
		return s.text, s
	}
	panic("no model of " + w[0])
}

// integer parses a number as Redis does; an empty string is 0. Numbers never overflow: the clients increment only what a SET has written,
// and the tokens that they append are not numbers.
func integer(text string) (int64, bool) {
	if text == "" {
		return 0, true
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n != math.MaxInt64 && strconv.FormatInt(n, 10) == text
}

func applyHash(s keyState, w []string) (string, keyState) {
	fields := map[string]string{}
	for pair := range strings.FieldsSeq(s.text) {
		name, value, _ := strings.Cut(pair, "=")
		fields[name] = value
	}
	had := false
	if len(w) > 2 {
		_, had = fields[w[2]]
	}
	var answer string
	switch w[0] {
	case "HGET":
		return orNil(fields[w[2]]), s
	case "HGETALL":
		return s.text, s
	case "HLEN":
		return strconv.Itoa(len(fields)), s
	case "HSET":
		answer = oneIf(!had)
		fields[w[2]] = w[3]
	case "HDEL":
		answer = oneIf(had)
		delete(fields, w[2])
	case "HINCRBY":
		n, ok := integer(fields[w[2]])
		if !ok {
			return "ERR hash value is not an integer", s
		}
		answer = strconv.FormatInt(n+1, 10)
		fields[w[2]] = answer
	default:
		panic("no model of " + w[0])
	}
	var pairs []string
	for name, value := range fields {
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	s.text = strings.Join(pairs, " ")
	return answer, s
}

// operations converts the events of a key to Porcupine operations, keeping those for which Event.linear is true. It leaves out reads
// whose answer is unknown, and commands that were certainly not applied.
func operations(events []*Event) []porcupine.Operation {
	var ops []porcupine.Operation
	for _, e := range events {
		end := int64(e.Returned)
		switch {
		case !e.linear(), e.Outcome == NotApplied, e.Outcome == Unknown && e.reads():
			continue
		case e.Outcome == Unknown:
			end = math.MaxInt64 // it may still be applied
		}
		ops = append(ops, porcupine.Operation{ClientId: e.Client, Input: e, Call: int64(e.Called), Return: end})
	}
	return ops
}
