package proposal

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
)

// remainderModel simulates sessions that propose items and give up, and entries that end after some of their items. The name of
// an item is "session.proposal.item".
type remainderModel struct {
	t        *testing.T
	random   *rand.Rand
	p        *Proposer
	log      []string       // all applied items, in order
	at       map[string]int // for each applied item, the index of its entry
	inFlight []*Batch
	index    uint64
	sessions [5]remainderSession
}

type remainderSession struct {
	proposals int
	giveUp    context.CancelFunc // nil if the session does not wait for an outcome
	answered  bool               // the outcome has arrived, and is in at and err
	at        uint64
	err       error
	items     []string
}

// propose makes a session propose up to four items. It may propose none, as a read does that waits for a key to expire.
func (m *remainderModel) propose(session int) {
	s := &m.sessions[session]
	s.proposals++
	var items [][]byte
	s.items = nil
	for i := range m.random.IntN(5) {
		item := fmt.Sprintf("%d.%03d.%d", session, s.proposals, i)
		items, s.items = append(items, []byte(item)), append(s.items, item)
	}
	ctx, giveUp := context.WithCancel(m.t.Context())
	s.giveUp, s.answered = giveUp, false
	b, at, err := m.p.enqueue(&Pending{items: items, size: totalSize(items)})
	if err != nil {
		m.t.Fatal(err)
	}
	go func() {
		s.at, s.err = m.p.wait(ctx, b, at, len(items))
		s.answered = true
	}()
}

// send sends the first batch of the queue, if there is one.
func (m *remainderModel) send() {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	if len(m.p.queue) == 0 {
		return
	}
	b := m.p.queue[0]
	m.p.queue = m.p.queue[1:]
	m.p.queuedBytes -= b.size
	m.p.lastSequence++
	b.sequence, b.state = m.p.lastSequence, sent
	m.p.inFlight[b.sequence] = b
	m.inFlight = append(m.inFlight, b)
}

// apply applies the oldest batch in flight, if there is one. Its entry ends after a random item.
func (m *remainderModel) apply() {
	if len(m.inFlight) == 0 {
		return
	}
	b := m.p.Take(m.p.head(m.inFlight[0]), m.index+1)
	m.inFlight = m.inFlight[1:]
	m.index++
	applied := len(b.items)
	if applied > 0 {
		applied = 1 + m.random.IntN(applied)
	}
	for _, item := range b.items[:applied] {
		m.log = append(m.log, string(item))
		m.at[string(item)] = int(m.index)
	}
	m.p.Finish(b, m.index, 1, applied)
}

// check compares the outcomes that sessions have received with the applied items. It returns how many sessions still wait.
func (m *remainderModel) check() (waiting int) {
	for i := range m.sessions {
		s := &m.sessions[i]
		if s.giveUp == nil {
			continue
		}
		if !s.answered {
			waiting++
			continue
		}
		s.giveUp()
		s.giveUp = nil
		if _, ok := errors.AsType[*UnknownError](s.err); ok {
			continue
		}
		if s.err != nil {
			m.t.Errorf("session %d received the error %v", i, s.err)
		}
		for _, item := range s.items {
			if m.at[item] == 0 || m.at[item] > int(s.at) {
				m.t.Errorf("session %d learned that %q were applied at index %d, but %s was applied at %d (0 means not at all)", i, s.items, s.at, item, m.at[item])
			}
		}
	}
	return waiting
}

// TestRemaindersAtRandom: several entries are in flight, and end after random items. A session must get its outcome when all items of
// its proposal are applied. Its items must be applied in order, and at most once, even if it has given up.
func TestRemaindersAtRandom(t *testing.T) {
	for seed := range uint64(2000) {
		synctest.Test(t, func(t *testing.T) {
			m := &remainderModel{t: t, random: rand.New(rand.NewPCG(seed, 0)), p: newTestProposer(), at: map[string]int{}}
			for range 60 {
				session := m.random.IntN(len(m.sessions))
				switch s := &m.sessions[session]; {
				case m.random.IntN(5) == 0:
					m.send()
				case m.random.IntN(4) == 0:
					m.apply()
				case s.giveUp == nil:
					m.propose(session)
				case m.random.IntN(3) == 0:
					s.giveUp()
				}
				synctest.Wait()
				m.check()
			}
			for len(m.p.queue)+len(m.inFlight) > 0 {
				m.send()
				m.apply()
				synctest.Wait()
			}
			if waiting := m.check(); waiting > 0 {
				t.Errorf("%d sessions still wait although the queue is empty", waiting)
			}
			for i := range m.sessions {
				own := slices.DeleteFunc(slices.Clone(m.log), func(item string) bool { return item[0] != byte('0'+i) })
				if !slices.IsSorted(own) || len(slices.Compact(slices.Clone(own))) != len(own) {
					t.Errorf("session %d: items were applied twice or in the wrong order: %q", i, own)
				}
			}
		})
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}
