package proposal

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/entry"
)

// A Request is a group of items that a session of this node forwards to the leader. Normally the leader's answer has the outcome. Without
// an answer, this node learns the outcome from its own log:
//
//   - Applied: an entry names the request (entry.Source). When this node applies it, the machine writes the replies to the sinks.
//   - Not applied: this node has applied an entry of a later term, and the items have not appeared in the log. They will never be applied,
//     because a request is for the leader of one term, and its items have no effect in any other term (entry.Head.Term). The session may
//     send them again.
//   - Unknown: a snapshot has replaced a part of the log that may have contained the items.

// RequestID identifies a request to the leader of a term.
type RequestID struct {
	Term        uint64 // the term of the leader that may accept it
	Incarnation uint64 // the sender's incarnation
	Number      uint64 // the sender's request counter
}

type requestKey struct{}

// WithRequest returns a context with which Propose proposes the items of a request. The caller must propose all of the request's items, in
// order. *taken is set to true when the leader accepts the request, before the items are queued; nobody may read it before Propose returns.
func WithRequest(ctx context.Context, id RequestID, taken *bool) context.Context {
	return context.WithValue(ctx, requestKey{}, &incoming{id, taken})
}

// incoming is a request that this node has received.
type incoming struct {
	id    RequestID
	taken *bool
}

func requestOf(ctx context.Context) *incoming {
	r, _ := ctx.Value(requestKey{}).(*incoming)
	return r
}

// errRepeated is the error for a request that this leader has already taken (accepted), or that is so old that the leader cannot tell.
var errRepeated error = &UnknownError{errors.New("the request was received before")}

// received remembers which requests of one incarnation of a node a leader has taken or refused.
type received struct {
	incarnation uint64
	newest      uint64
	// A bit for each of the last receivedKept numbers.
	taken, refused [receivedKept / 64]uint64
}

const (
	// receivedKept is how many numbers are remembered. Older requests are refused, so it must exceed the number of requests that a node
	// sends within the time that a request may spend in transit.
	receivedKept = 1 << 18
	// incarnationsKept is the number of incarnations whose requests a leader remembers. Beyond that, it forgets the incarnation that has
	// been silent for longest.
	incarnationsKept = 100
)

// add records that a request is taken. It returns false if the request was taken or refused before, or is too old to tell.
func (r *received) add(number uint64) bool {
	word, bit, ok := r.find(number)
	if !ok || (r.taken[word]|r.refused[word])&bit != 0 {
		return false
	}
	r.taken[word] |= bit
	return true
}

// refuse records that a request is refused. It returns false if the request was taken before, or is too old to tell.
func (r *received) refuse(number uint64) bool {
	word, bit, ok := r.find(number)
	if !ok || r.taken[word]&bit != 0 {
		return false
	}
	r.refused[word] |= bit
	return true
}

// wasRefused reports whether a request is known to be refused.
func (r *received) wasRefused(number uint64) bool {
	word, bit, ok := r.find(number)
	return ok && r.refused[word]&bit != 0
}

// find returns the position of a request number in the two bitmaps. ok is false if the number is too old.
func (r *received) find(number uint64) (word int, bit uint64, ok bool) {
	switch {
	case number+receivedKept <= r.newest:
		return 0, 0, false
	case number >= r.newest+receivedKept:
		clear(r.taken[:])
		clear(r.refused[:])
		r.newest = number
	}
	for r.newest < number { // the bits of the oldest numbers are used for the new ones
		r.newest++
		r.taken[r.newest%receivedKept/64] &^= 1 << (r.newest % 64)
		r.refused[r.newest%receivedKept/64] &^= 1 << (r.newest % 64)
	}
	return int(number % receivedKept / 64), 1 << (number % 64), true
}

// receivedInTerm remembers which requests this node has taken as the leader of a term. It belongs to the term and not to a Leadership: if
// this node wins two elections in a short time, two Leaderships may have the same term.
type receivedInTerm struct {
	term uint64
	from []*received // the most recent sender first
}

// of returns the record for the sender's incarnation in the term of id, and creates it if necessary. It returns nil if that term is over.
func (t *receivedInTerm) of(id RequestID) *received {
	if id.Term < t.term {
		return nil
	}
	if id.Term > t.term {
		*t = receivedInTerm{term: id.Term}
	}
	i := slices.IndexFunc(t.from, func(r *received) bool { return r.incarnation == id.Incarnation })
	if i < 0 {
		i = min(len(t.from), incarnationsKept-1)
		t.from = append(t.from[:i], &received{incarnation: id.Incarnation})
	}
	r := t.from[i]
	copy(t.from[1:i+1], t.from[:i])
	t.from[0] = r
	return r
}

// take records that a request is taken. It returns ErrBusy if the request was refused before: no copy of it is ever taken, so the sender
// may send the items as a new request. It returns errRepeated if the request was taken before, or if the leader cannot tell.
func (t *receivedInTerm) take(id RequestID) error {
	r := t.of(id)
	switch {
	case r == nil:
		return errRepeated
	case r.add(id.Number):
		return nil
	case r.wasRefused(id.Number):
		return ErrBusy
	default:
		return errRepeated
	}
}

// Refuse makes sure that no copy of a request is taken from now on. It returns false if a copy was already taken, or if the leader cannot
// tell.
func (p *Proposer) Refuse(id RequestID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.received.of(id)
	return r != nil && r.refuse(id.Number)
}

// Requests are the requests of this node's sessions that have no outcome yet.
type Requests struct {
	incarnation uint64

	term atomic.Uint64 // of the last entry that this node has applied; changed under mu

	mu   sync.Mutex
	last uint64              // the highest number so far
	open map[uint64]*Request // by number
}

// A Request is a group of forwarded items. Begin returns it, and End ends it.
type Request struct {
	all    *Requests
	number uint64
	term   uint64 // the term of the leader that may accept it
	items  int
	sinks  []any
	ready  func() // may be nil

	// The fields below are guarded by all.mu.
	applied  int           // how many of its items this node has applied
	applying bool          // the machine may use the sinks
	missed   bool          // this node may have missed the entry with the items
	index    uint64        // of the entry with the last item
	changed  chan struct{} // closed when one of the fields above changes; nil while nobody waits
	ended    bool          // the request no longer follows the log
}

// Begin returns a new request to the leader of a term. It may be sent several times, but only to that leader. The machine may write to the
// sinks, one for each item, until End returns.
func (l *Requests) Begin(term uint64, itemCount int, sinks []any) (*Request, RequestID) {
	r := new(Request)
	return r, l.Start(r, term, itemCount, sinks, nil)
}

// Start begins a request in r, which is new or has ended; see Begin. Unless ready is nil, it is called whenever the result of Outcome may
// have changed. It runs under the mutex of the Requests, so it must neither block nor call their methods.
func (l *Requests) Start(r *Request, term uint64, items int, sinks []any, ready func()) RequestID {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	*r = Request{all: l, number: l.last, term: term, items: items, sinks: sinks, ready: ready}
	l.open[r.number] = r
	if ready != nil && r.outcome() != Open {
		ready()
	}
	return RequestID{Term: term, Incarnation: l.incarnation, Number: r.number}
}

// Outcome is what this node's log says about a request.
type Outcome int

// The outcomes of a request.
const (
	Open       Outcome = iota // its items may still appear in the log
	Applied                   // they were applied on this node, and the sinks have the replies
	NotApplied                // they were not applied, and never will be
	Unknown                   // nobody can tell
)

// Outcome returns what this node knows about the request. The channel changed is closed when that may have changed.
func (r *Request) Outcome() (o Outcome, index uint64, changed <-chan struct{}) {
	l := r.all
	l.mu.Lock()
	defer l.mu.Unlock()
	o = r.outcome()
	if r.changed == nil && o != Applied && !r.ended {
		r.changed = make(chan struct{})
	}
	return o, r.index, r.changed
}

// outcome returns what this node knows. The caller holds the mutex.
func (r *Request) outcome() Outcome {
	termIsOver := r.all.term.Load() > r.term
	switch {
	case r.applying:
	case r.applied == r.items:
		return Applied
	case r.ended: // stays Open: its items may have been applied after it stopped following the log
	case r.missed || (termIsOver && r.applied > 0):
		return Unknown
	case termIsOver:
		return NotApplied
	}
	return Open
}

// End ends a request. If the machine is applying its items, End waits until it has finished.
func (r *Request) End() {
	for changed := r.end(); changed != nil; changed = r.end() {
		<-changed
	}
}

// TryEnd ends a request, unless the machine is applying its items. It reports whether the request has ended, now or earlier.
func (r *Request) TryEnd() bool { return r.end() == nil }

// end ends a request and returns nil, or returns a channel that is closed when the machine has applied its items.
func (r *Request) end() <-chan struct{} {
	l := r.all
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.applying {
		if r.changed == nil {
			r.changed = make(chan struct{})
		}
		return r.changed
	}
	r.ended = true
	delete(l.open, r.number)
	return nil
}

// Sinks sets sinks[i] for each item i of an entry that belongs to one of the requests. The caller must call Applied afterwards.
func (l *Requests) Sinks(sources []entry.Source, sinks []any) {
	if len(sources) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range sources {
		if r := l.of(s); r != nil {
			r.applying = true
			if s.Offset < len(r.sinks) { // a request may have no sinks
				copy(sinks[s.First:s.First+s.Count], r.sinks[s.Offset:])
			}
		}
	}
}

// of returns the request to which items of an entry belong, or nil.
func (l *Requests) of(s entry.Source) *Request {
	if s.Incarnation != l.incarnation {
		return nil
	}
	if r := l.open[s.Request]; r != nil && s.Offset == r.applied && s.Offset+s.Count <= r.items {
		return r
	}
	return nil
}

// Applied records that this node has applied an entry. appliedCount is how many of the entry's items were applied, counted from the first.
func (l *Requests) Applied(sources []entry.Source, index, term uint64, appliedCount int) {
	if len(sources) == 0 && term == l.term.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range sources {
		if r := l.of(s); r != nil {
			r.applying = false
			r.applied += max(0, min(s.Count, appliedCount-s.First))
			r.index = index
			r.notify()
		}
	}
	if term != l.term.Load() {
		l.term.Store(term)
		for _, r := range l.open {
			r.notify()
		}
	}
}

// Restored records that a snapshot has replaced the log up to an entry of the given term.
func (l *Requests) Restored(term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.term.Store(term)
	l.setAllUnknownLocked()
}

// SetUnknown makes the outcome of the requests in an entry unknown, because the entry was skipped. They must not be sent again.
func (l *Requests) SetUnknown(sources []entry.Source) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range sources {
		if r := l.of(s); r != nil {
			r.setUnknown()
		}
	}
}

// SetAllUnknown gives all requests an unknown outcome, unless they already have an outcome or the leader answers them.
func (l *Requests) SetAllUnknown() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.setAllUnknownLocked()
}

func (l *Requests) setAllUnknownLocked() {
	for _, r := range l.open {
		r.setUnknown()
	}
}

func (r *Request) setUnknown() {
	r.missed, r.applying = true, false
	r.notify()
}

// notify wakes whoever waits for the outcome of the request.
func (r *Request) notify() {
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
	if r.ready != nil {
		r.ready()
	}
}
