package proposal

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/entry"
)

// TestReceived takes numbers in random order, some of them twice, and compares the results with a plain set.
func TestReceived(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 1))
	var r received
	taken := map[uint64]bool{}
	base := uint64(1)
	for range 200_000 {
		switch rnd.IntN(20_000) {
		case 0:
			base += receivedKept / 2
		case 1:
			base += 3 * receivedKept
		}
		base += rnd.Uint64N(3)
		number := base - min(base, rnd.Uint64N(2000))
		tooOld := number+receivedKept <= r.newest
		if got, want := r.add(number), !taken[number] && !tooOld; got != want {
			t.Fatalf("add(%d) returned %v, want %v; the newest is %d", number, got, want, r.newest)
		}
		taken[number] = true
	}
	if r.add(1) {
		t.Error("an old number was taken")
	}
	if !r.add(1<<63) || r.add(1<<63) {
		t.Error("a number that is much higher must be taken once")
	}
}

func newTestRequests() *Requests {
	return &Requests{incarnation: 5, open: map[uint64]*Request{}}
}

// source returns a source with items of a request.
func (r *Request) source(first, offset, count int) []entry.Source {
	return []entry.Source{{Incarnation: 5, Request: r.number, First: first, Offset: offset, Count: count}}
}

func (r *Request) want(t *testing.T, want Outcome) {
	t.Helper()
	if got, _, _ := r.Outcome(); got != want {
		t.Errorf("the outcome is %v, want %v", got, want)
	}
}

// TestOutcomeFromLog checks what a node concludes from its log about a request that was sent to the leader of term 3.
func TestOutcomeFromLog(t *testing.T) {
	for name, c := range map[string]struct {
		events func(l *Requests, r *Request)
		want   Outcome
	}{
		"nothing":                    {func(*Requests, *Request) {}, Open},
		"an entry of the same term":  {func(l *Requests, _ *Request) { l.Applied(nil, 7, 3, 0) }, Open},
		"an entry of a later term":   {func(l *Requests, _ *Request) { l.Applied(nil, 7, 4, 0) }, NotApplied},
		"the items":                  {func(l *Requests, r *Request) { l.Applied(r.source(1, 0, 2), 7, 3, 3) }, Applied},
		"the items, then a new term": {func(l *Requests, r *Request) { l.Applied(r.source(1, 0, 2), 7, 3, 3); l.Applied(nil, 8, 4, 0) }, Applied},
		"the first item":             {func(l *Requests, r *Request) { l.Applied(r.source(1, 0, 2), 7, 3, 2) }, Open},
		"one after the other": {func(l *Requests, r *Request) {
			l.Applied(r.source(1, 0, 2), 7, 3, 2)
			l.Applied(r.source(0, 1, 1), 8, 3, 1)
		}, Applied},
		"the first item, then a new term": {func(l *Requests, r *Request) { l.Applied(r.source(1, 0, 2), 7, 3, 2); l.Applied(nil, 8, 4, 0) }, Unknown},
		"a snapshot":                      {func(l *Requests, _ *Request) { l.Restored(3) }, Unknown},
		"a snapshot, then the items":      {func(l *Requests, r *Request) { l.Restored(3); l.Applied(r.source(0, 0, 2), 7, 3, 2) }, Applied},
		"an entry that is left out":       {func(l *Requests, r *Request) { l.SetUnknown(r.source(0, 0, 2)); l.Applied(nil, 8, 4, 0) }, Unknown},
		"items of another incarnation": {func(l *Requests, r *Request) {
			s := r.source(0, 0, 2)
			s[0].Incarnation++
			l.Applied(s, 7, 3, 2)
		}, Open},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestRequests()
			l.Applied(nil, 1, 2, 0)
			r, _ := l.Begin(3, 2, []any{"a", "b"})
			_, _, changed := r.Outcome()
			c.events(l, r)
			r.want(t, c.want)
			if c.want != Open {
				select {
				case <-changed:
				default:
					t.Error("nobody was told")
				}
			}
			r.End()
			if len(l.open) != 0 {
				t.Error("the request is still open after End")
			}
		})
	}
}

// TestRequestSinks checks that the machine gets the sinks of a request, and that End waits until it no longer uses them.
func TestRequestSinks(t *testing.T) {
	l := newTestRequests()
	r, _ := l.Begin(1, 3, []any{"a", "b", "c"})
	sinks := make([]any, 4)
	l.Sinks(r.source(2, 0, 2), sinks)
	if !slices.Equal(sinks, []any{nil, nil, "a", "b"}) {
		t.Errorf("the sinks are %v", sinks)
	}
	ended := make(chan struct{})
	go func() { r.End(); close(ended) }()
	select {
	case <-ended:
		t.Fatal("End returned while the items were applied")
	case <-time.After(10 * time.Millisecond):
	}
	l.Applied(r.source(2, 0, 2), 7, 1, 4)
	<-ended
	clear(sinks)
	l.Sinks(r.source(0, 2, 1), sinks)
	if sinks[0] != nil {
		t.Error("the machine got a sink after End")
	}
	r, _ = l.Begin(1, 2, nil) // a request whose replies nobody needs
	for i := range 2 {
		l.Sinks(r.source(0, i, 1), sinks)
		l.Applied(r.source(0, i, 1), 8, 1, 1)
	}
	r.want(t, Applied)
	r.End()
}

// TestManyIncarnations checks that a leader remembers the requests of a node that is active, however many others have come and gone.
func TestManyIncarnations(t *testing.T) {
	var r receivedInTerm
	for i := range uint64(10 * incarnationsKept) {
		if !r.of(RequestID{1, i + 10, 1}).add(1) || !r.of(RequestID{1, 5, i}).add(i) {
			t.Fatal("a new request was refused")
		}
		if r.of(RequestID{1, 5, i}).add(i) || r.of(RequestID{1, 5, 0}).add(0) {
			t.Fatalf("after %d other incarnations, a request was taken twice", i+1)
		}
	}
}

// TestRepeatedRequest checks that a leader takes a request once, and only in the term that it names.
func TestRepeatedRequest(t *testing.T) {
	p := newTestProposer()
	l := NewLeadership(time.Now)
	l.setTerm(3)
	taken := false
	propose := func(id RequestID) error {
		taken = false
		_, _, err := p.enqueue(&Pending{leadership: l, request: &incoming{id, &taken}, items: [][]byte{[]byte("k=v")}, size: 3})
		return err
	}
	if err := propose(RequestID{2, 9, 1}); !errors.Is(err, errNotLeader) || taken {
		t.Errorf("a request for an earlier term: %v", err)
	}
	if err := propose(RequestID{3, 9, 1}); err != nil || !taken {
		t.Errorf("a request: %v", err)
	}
	if err := propose(RequestID{3, 9, 1}); !errors.Is(err, errRepeated) || taken {
		t.Errorf("the same request again: %v", err)
	}
	if err := propose(RequestID{3, 8, 1}); err != nil || !taken {
		t.Errorf("a request of another node with the same number: %v", err)
	}
	if p.Refuse(RequestID{3, 9, 1}) || !p.Refuse(RequestID{3, 9, 2}) || !p.Refuse(RequestID{3, 9, 2}) || p.Refuse(RequestID{2, 9, 3}) {
		t.Error("Refuse must return true only if the request was not taken, however often it is called")
	}
	if err := propose(RequestID{3, 9, 2}); !errors.Is(err, ErrBusy) || taken {
		t.Errorf("a request that was refused before: %v", err)
	}
	if b := p.queue[0]; len(b.items) != 2 || len(b.sources) != 2 || b.sources[1] != (entry.Source{Incarnation: 8, Request: 1, First: 1, Count: 1}) {
		t.Errorf("the batch has %d items and the sources %+v", len(b.items), b.sources)
	}
	l = NewLeadership(time.Now) // this node was elected twice before it noticed
	l.setTerm(3)
	if err := propose(RequestID{3, 9, 1}); !errors.Is(err, errRepeated) || taken {
		t.Errorf("the same request again, in another leadership of the same term: %v", err)
	}
	p.refuseEarlierLocked(l)
	if len(p.queue) != 0 || p.queuedBytes != 0 {
		t.Error("proposals of an earlier leadership are still in the queue")
	}
}
