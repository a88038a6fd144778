package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// ErrAttemptEnded is returned by Send and Sender.Next if the attempt is not in the stage Leaving or Frozen on this node, if a snapshot
// has replaced the state, or if the Sender was closed.
var ErrAttemptEnded = errors.New("the attempt to move the slots has ended")

// A Sender makes the items that copy the keys and tokens of an attempt to the target. It scans the slots once, and remembers how the
// scanned keys change. It belongs to one node and is not replicated. One goroutine at a time may call its methods, in parallel with Apply.
type Sender struct {
	machine *Machine
	state   *state
	attempt Attempt
	effects bool // see SendsEffects

	// The methods use these fields under the machine's read lock. The machine uses them under its write lock.
	cursor   uint64 // as that of SCAN: the keys before it were sent, or are in the queue
	scanned  int    // keys that were sent of the cursor's slot
	queue    *move.Queue
	recorder *move.Recorder
	tokens   *once.Outbox
	receipt  Receipt
	closed   bool
}

// Send returns a Sender for an attempt whose Leave this machine has applied. The caller must close it.
func (m *Machine) Send(a Attempt) (*Sender, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &Sender{machine: m, state: m.state, attempt: a, effects: m.state.Level >= call.LevelSizes}
	if s.ended() {
		return nil, ErrAttemptEnded
	}
	s.queue = move.NewQueue(!s.effects)
	s.recorder = move.NewRecorder(s.queue, m.table)
	s.tokens = m.state.tokens.Outbox(a.Slots, tokensExpired(m.state))
	m.senders = append(m.senders, s)
	return s, nil
}

func (s *Sender) ended() bool {
	o := s.machine.state.ownership
	return s.closed || s.machine.state != s.state || s.state.unloaded != nil ||
		o.Stage != ownership.Leaving && o.Stage != ownership.Frozen || o.Outgoing != s.attempt
}

// changedForSenders notes that a key has changed in any way, or is about to be deleted.
func (m *Machine) changedForSenders(db int, key []byte) {
	for _, s := range m.senders {
		if db == 0 && s.state == m.state && s.attempt.Number == m.state.ownership.Outgoing.Number {
			s.keyChanged(key)
		}
	}
}

func (s *Sender) keyChanged(key []byte) {
	ref, _ := s.state.Databases[0].Find(key)
	if at := ref.Cursor(); at < s.cursor && s.attempt.Slots.Has(int(at>>32)) {
		s.recorder.Changed(key)
	}
}

// Next returns the next item for the target: first the keys that were not sent yet, then those that have changed since. It returns nil if
// there are none now. If this machine had applied Freeze before the call, nil is final.
//
// An item has about maxBytes, and may exceed that by one element of a key or one command; without SendsEffects, by one key. So it may still
// need Split. Entries wait while whole keys are read. The target must apply all items in their order. An item answers OK, also when
// it is repeated, or Busy until the target has the source's feature level. After any other status the attempt cannot succeed.
func (s *Sender) Next(maxBytes int) (item []byte, err error) {
	p := move.NewPage(maxBytes)
	tokens, spent, err := s.fill(p, maxBytes)
	s.release(spent)
	if err != nil || p.Empty() && tokens == nil {
		return nil, err
	}
	file, access, records, err := p.Close()
	if err != nil {
		s.Close() // the keys count as sent
		return nil, fmt.Errorf("writing keys for another group: %w", err)
	}
	item, s.receipt = keysItem(&s.attempt, s.receipt, file, access, records, tokens)
	return item, nil
}

// fill fills a page under the read lock. It returns the tokens that go with it, and the views that are no longer needed.
//
// Each round begins with the tokens that waited at its start. Newer ones get half of each page, so that they cannot keep a round from ending.
func (s *Sender) fill(p *move.Page, maxBytes int) (tokens []byte, spent []*keyspace.View, err error) {
	tokens = s.tokens.TakeBacklog(maxBytes) // without the lock, because it passes over the tokens of all other slots
	s.machine.mu.RLock()
	defer s.machine.mu.RUnlock()
	if s.ended() {
		return nil, nil, ErrAttemptEnded
	} else if tokens != nil {
		return tokens, nil, nil
	}
	tokens, rounds := s.tokens.TakeFresh(maxBytes/2), s.queue.Rounds()
	p.Reserve(len(tokens))
	s.machine.freezing.Lock()
	defer s.machine.freezing.Unlock()
	if db := s.state.Databases[0]; s.addUnsent(db, p) {
		s.queue.Fill(db, p)
	}
	if s.queue.Rounds() > rounds {
		s.tokens.EndRound()
	}
	return tokens, s.queue.SpentViews(), nil
}

// backlogOfSenders returns the memory of all effects that wait, in bytes. The caller holds the read lock.
func (m *Machine) backlogOfSenders() (bytes int64) {
	for _, s := range m.senders {
		locked(&m.freezing, func() { bytes += s.queue.Backlog() }) // fill changes it under the read lock
	}
	return bytes
}

// release releases views. The caller does not hold the lock.
func (s *Sender) release(views []*keyspace.View) {
	for _, v := range views {
		s.machine.releaseDatabase(v)
	}
}

// addUnsent adds keys from the cursor on, and reports whether it has reached the end.
func (s *Sender) addUnsent(db *keyspace.Database, p *move.Page) (done bool) {
	var refs []keyspace.Ref // more than one only if their hashes are equal
	for {
		slot, ok := s.attempt.Slots.Next(int(s.cursor >> 32))
		if !ok {
			return true
		}
		s.cursor = max(s.cursor, uint64(slot)<<32)
		refs = refs[:0]
		next, more := db.ScanSlot(uint16(slot), uint32(s.cursor), 1, func(ref keyspace.Ref) { refs = append(refs, ref) })
		if !s.queue.AddScanned(db, refs, p) {
			return false
		}
		s.cursor, s.scanned = uint64(slot)<<32|uint64(next), s.scanned+len(refs)
		if !more {
			s.cursor, s.scanned = uint64(slot+1)<<32, 0
		}
	}
}

// Pending returns how many keys are waiting to be sent, and their memory in bytes. For the keys that were never sent, both are
// estimates. largestKey is the largest of those that must be sent again. All are zero after the attempt has ended.
// A key of which only changes are sent counts with their bytes and their units of work. The bytes include tokens.
func (s *Sender) Pending() (keys int, bytes int64, largestKey string) {
	s.machine.mu.RLock()
	defer s.machine.mu.RUnlock()
	if s.ended() {
		return 0, 0, ""
	}
	db, first := s.state.Databases[0], int(s.cursor>>32)
	keys, bytes, largestKey = s.queue.Pending(db)
	for slot := range s.attempt.Slots.Minus(slots.Range(0, first-1)).Slots() {
		n, size := estimateSlot(db, slot)
		if slot == first && n > 0 {
			left := max(1, n-s.scanned)
			n, size = left, size/int64(n)*int64(left)
		}
		keys, bytes = keys+n, bytes+size
	}
	return keys, bytes + s.tokens.Pending(), largestKey
}

// Rounds returns how many rounds Next has completed. The first round is the scan. Each later one has the keys that waited at its start.
func (s *Sender) Rounds() int { return s.queue.Rounds() }

// SendsEffects reports whether the feature level lets the Sender cut large keys into pieces, and send only the changes of a key.
func (s *Sender) SendsEffects() bool { return s.effects }

// Receipt returns the number and the digest of the items that Next has returned. Give adds the rest.
func (s *Sender) Receipt() Receipt { return s.receipt }

// Close ends the tracking of changes. It may be called more than once.
func (s *Sender) Close() {
	m := s.machine
	locked(&m.mu, func() {
		m.senders = slices.DeleteFunc(m.senders, func(other *Sender) bool { return other == s })
		s.closed, s.state = true, nil
		s.queue.Clear()
	})
	s.release(s.queue.SpentViews())
}
