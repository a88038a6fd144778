package proposal

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// errNotLeader is the error of a node that is not the leader.
var errNotLeader = errors.New("not the leader")

// testGroup is a group without raft, and a disk that has space for everything.
type testGroup struct{}

func (testGroup) Leadership() *Leadership                      { return nil }
func (testGroup) NotLeader() error                             { return errNotLeader }
func (testGroup) BeginTerm(*Leadership) ([][]byte, error)      { return nil, nil }
func (testGroup) Apply([]byte, time.Duration) raft.ApplyFuture { return nil }
func (testGroup) Due() int64                                   { return 0 }
func (testGroup) Clock() int64                                 { return 0 }
func (testGroup) TimesItems() bool                             { return false }
func (testGroup) NamesTerms() bool                             { return false }
func (testGroup) Fatal(error)                                  {}
func (testGroup) TransferStuck()                               {}

func (testGroup) HasRoom(int, int, [][]byte) bool                { return true }
func (testGroup) Wait(time.Time, [][]byte, <-chan struct{}) bool { return false }
func (testGroup) Proposed(int)                                   {}

// newTestProposer returns a Proposer that is not connected to raft.
func newTestProposer() *Proposer {
	return New(testGroup{}, testGroup{}, Options{NodeID: "n1", ElectionTimeout: time.Second, MaxItemBytes: 1 << 20, QueueBytes: 1 << 20})
}

// sent returns a batch with one proposal. The Proposer considers it sent to raft.
func (p *Proposer) sent(t *testing.T, sink any) *Batch {
	t.Helper()
	b, _, err := p.enqueue(&Pending{items: [][]byte{[]byte("k=v")}, sinks: []any{sink}, size: 3})
	if err != nil {
		t.Fatal(err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue, p.queuedBytes = nil, 0
	p.lastSequence++
	b.sequence = p.lastSequence
	b.state = sent
	p.inFlight[b.sequence] = b
	return b
}

// head returns the head of the entry that contains a batch.
func (p *Proposer) head(b *Batch) entry.Head {
	return entry.Head{Origin: p.origin, Incarnation: p.incarnation, Sequence: b.sequence}
}

// checkOutcome checks the outcome of a batch: "open", "applied", "not applied", "unknown", or the text of another error.
func checkOutcome(t *testing.T, b *Batch, want string) {
	t.Helper()
	select {
	case <-b.done:
	default:
		if want != "open" {
			t.Errorf("the outcome is still open, want %s", want)
		}
		return
	}
	var un *UnknownError
	got := "applied"
	switch {
	case errors.Is(b.err, errNotLeader):
		got = "not applied"
	case errors.As(b.err, &un):
		got = "unknown"
	case b.err != nil:
		got = b.err.Error()
	}
	if got != want {
		t.Errorf("the outcome is %q, want %q", got, want)
	}
}

func TestTakeOnce(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, "sink")
	if got := p.Take(p.head(b), 7); got != b || got.sinks[0] != "sink" {
		t.Fatalf("Take returned the batch %v, want the sent one with its sink", got)
	}
	if p.Take(p.head(b), 7) != nil {
		t.Error("Take returned the same batch twice")
	}
	p.Finish(b, 7, 1, len(b.items))
	checkOutcome(t, b, "applied")
	if b.index != 7 {
		t.Errorf("the batch has index %d, want 7", b.index)
	}
}

func TestTakeEntriesOfOthers(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	other := p.head(b)
	other.Incarnation++
	if p.Take(other, 7) != nil {
		t.Error("Take returned a batch for an entry from before the last start")
	}
	other = p.head(b)
	other.Origin++
	if p.Take(other, 8) != nil {
		t.Error("Take returned a batch for another node's entry")
	}
	checkOutcome(t, b, "open") // raft has not returned yet, so the index of the batch is unknown
}

func TestInDoubtThenApplied(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	p.leadershipLost(b, 7)
	p.LogAdvanced(6)
	checkOutcome(t, b, "open")
	if p.Take(p.head(b), 7) != b {
		t.Fatal("Take did not return the batch in doubt when its entry was applied")
	}
	p.Finish(b, 7, 1, len(b.items))
	checkOutcome(t, b, "applied")
}

func TestInDoubtThenOverwritten(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	p.leadershipLost(b, 7)
	p.Take(entry.Head{}, 7)
	checkOutcome(t, b, "not applied")
	if p.Take(p.head(b), 8) != nil {
		t.Error("Take returned a batch that already has an outcome")
	}
}

func TestOverwrittenBeforeDoubt(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	p.LogAdvanced(9) // later entries are applied before raft returns
	checkOutcome(t, b, "open")
	p.leadershipLost(b, 7)
	checkOutcome(t, b, "not applied")
}

func TestAppliedBeforeDoubt(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	p.Take(p.head(b), 7)
	p.leadershipLost(b, 7) // raft returns an error while the batch is being applied
	checkOutcome(t, b, "open")
	p.Finish(b, 7, 1, len(b.items))
	checkOutcome(t, b, "applied")
}

func TestInDoubtThenSnapshot(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	p.leadershipLost(b, 7)
	p.SnapshotRestored(6)
	checkOutcome(t, b, "open")
	p.SnapshotRestored(20)
	checkOutcome(t, b, "unknown")
}

func TestSnapshotBeforeDoubt(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	p.SnapshotRestored(20)
	p.LogAdvanced(21)
	p.leadershipLost(b, 7)
	checkOutcome(t, b, "unknown")
}

func TestInDoubtDeadline(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, nil)
	p.leadershipLost(b, 7)
	p.Expire(time.Now().Add(Timeout - time.Second))
	checkOutcome(t, b, "open")
	p.Expire(time.Now().Add(Timeout + time.Second))
	checkOutcome(t, b, "unknown")
	if p.Take(p.head(b), 7) != nil {
		t.Error("Take returned a batch whose deadline has passed")
	}
	if p.inDoubt != 0 {
		t.Errorf("inDoubt is %d, want 0", p.inDoubt)
	}
}

func TestSentDeadline(t *testing.T) {
	p := newTestProposer()
	sent := p.sent(t, nil)
	queued, _, err := p.enqueue(&Pending{items: [][]byte{[]byte("k=v")}, size: 3})
	if err != nil {
		t.Fatal(err)
	}
	p.Expire(time.Now().Add(Timeout + time.Second))
	checkOutcome(t, sent, "unknown")
	checkOutcome(t, queued, ErrBusy.Error()) // this batch was never sent
}

func TestAbandonedSink(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, "sink")
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	var un *UnknownError
	if _, err := p.wait(ctx, b, 0, 1); !errors.As(err, &un) {
		t.Fatalf("wait returned %v, want an unknown outcome", err)
	}
	if got := p.Take(p.head(b), 7); got != b || got.sinks[0] != nil {
		t.Errorf("the batch still has the abandoned sink %v", got.sinks[0])
	}
}

func TestAbandonedTooLate(t *testing.T) {
	p := newTestProposer()
	b := p.sent(t, "sink")
	p.Take(p.head(b), 7)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	go p.Finish(b, 7, 1, len(b.items))
	if index, err := p.wait(ctx, b, 0, 1); index != 7 || err != nil {
		t.Errorf("wait returned %d, %v, want the outcome of the batch, which is being applied", index, err)
	}
}

func TestQueueBound(t *testing.T) {
	p := newTestProposer()
	p.options.QueueBytes = 1000
	add := func(n int) error {
		_, _, err := p.enqueue(&Pending{items: [][]byte{make([]byte, n)}, size: n})
		return err
	}
	if err := add(5000); err != nil {
		t.Errorf("an empty queue refused a proposal: %v", err)
	}
	var full interface{ QueueFull() bool }
	if err := add(1); !errors.As(err, &full) || !full.QueueFull() {
		t.Errorf("a full queue returned %v, want an error with QueueFull", err)
	}
}

func TestBatchSize(t *testing.T) {
	p := newTestProposer()
	p.options.QueueBytes = 10 << 20
	for range 5 {
		if _, _, err := p.enqueue(&Pending{items: [][]byte{make([]byte, entrySoftLimit/2)}, size: entrySoftLimit / 2}); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := p.enqueue(&Pending{items: [][]byte{make([]byte, 3*entrySoftLimit)}, size: 3 * entrySoftLimit}); err != nil {
		t.Fatal(err)
	}
	var got []int
	for _, b := range p.queue {
		got = append(got, len(b.items))
	}
	if want := []int{2, 2, 1, 1}; len(got) != 4 || got[0] != want[0] || got[2] != want[2] {
		t.Errorf("the batches have %v items, want %v", got, want)
	}
}

// laggingGroup is a testGroup whose leader's timestamps are an hour behind the clocks, and may skip.
type laggingGroup struct {
	testGroup
	leadership *Leadership
}

func (g *laggingGroup) Leadership() *Leadership               { return g.leadership }
func (g *laggingGroup) Nearest(t time.Duration) time.Duration { return t }
func (g *laggingGroup) SkipTo() time.Duration                 { return time.Hour }

// TestSkipWaitsForEntries: an entry that has not been applied may set a deadline, which a skip would bring early.
func TestSkipWaitsForEntries(t *testing.T) {
	g := &laggingGroup{}
	g.leadership = BeginLeadership(g)
	g.leadership.StartClock(1)
	p := New(g, g, Options{NodeID: "n1", ElectionTimeout: time.Second})
	expectSkip := func(want bool, when string) {
		t.Helper()
		p.next()
		if g.leadership.Now() >= time.Hour.Milliseconds() != want {
			t.Fatalf("%s, the timestamp is %d", when, g.leadership.Now())
		}
	}
	first, _, _, _ := p.next()
	expectSkip(false, "while an entry is in flight")
	p.Take(entry.Head{Origin: p.origin, Incarnation: p.incarnation, Sequence: first.sequence}, 1)
	g.leadership.setTerm(1)
	expectSkip(false, "while an entry is applied")
	p.Finish(first, 1, 1, 0)
	expectSkip(true, "after the last entry")
}
