package moves

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/internal/state"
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
	machine *machine.Machine
	state   *state.State
	attempt ownership.Attempt
	effects bool // see SendsEffects

	// The methods use these fields under the machine's read lock. The machine uses them under its write lock.
	cursor   uint64 // a SCAN cursor: the keys before it were sent, or are in the queue
	scanned  int    // how many keys of the cursor's slot were sent
	queue    *move.Queue
	recorder *move.Recorder
	tokens   *once.Outbox
	receipt  ownership.Receipt
	closed   bool
}

// Send returns a Sender for an attempt. The machine must have applied the attempt's Leave item. The caller must close the Sender.
func Send(m *machine.Machine, a ownership.Attempt) (*Sender, error) {
	m.Lock()
	defer m.Unlock()
	st := m.State()
	s := &Sender{machine: m, state: st, attempt: a, effects: st.Level >= call.LevelSizes}
	if s.ended() {
		return nil, ErrAttemptEnded
	}
	s.queue = move.NewQueue(!s.effects)
	s.recorder = move.NewRecorder(s.queue, m.Commands())
	s.tokens = tokens.Of(m).OpenOutbox(a.Slots)
	mv := Of(m)
	mv.senders = append(mv.senders, s)
	return s, nil
}

func (s *Sender) ended() bool {
	st := s.machine.State()
	if s.closed || st != s.state || st.Unloaded != nil {
		return true
	}
	sending := st.Ownership.Stage == ownership.Leaving || st.Ownership.Stage == ownership.Frozen
	return !sending || st.Ownership.Outgoing != s.attempt
}

func (s *Sender) keyChanged(key []byte) {
	ref, _ := s.state.Databases[0].Find(key)
	if at := ref.Cursor(); at < s.cursor && s.attempt.Slots.Has(int(at>>32)) {
		s.recorder.Changed(key)
	}
}

// Next returns the next item for the target: first the keys that were not sent yet, then those that have changed since. It returns nil if
// there is nothing to send at the moment. If this machine had applied Freeze before the call, nil means that everything has been sent.
//
// An item is about maxBytes long. It may exceed that by one element of a key or by one command or, if SendsEffects is false, by a whole
// key. So it may still need uploads.Split. Next blocks entries while it reads whole keys. The target must apply all items in order. An item
// answers OK, even if it is repeated, or Busy until the target has the source's feature level. After any other status the attempt cannot
// succeed.
func (s *Sender) Next(maxBytes int) (item []byte, err error) {
	p := move.NewPage(maxBytes)
	encodedTokens, spent, err := s.fill(p, maxBytes)
	s.release(spent)
	if err != nil || (p.Empty() && encodedTokens == nil) {
		return nil, err
	}
	file, access, records, err := p.Close()
	if err != nil {
		s.Close() // the page's keys are already marked as sent, so the Sender cannot continue
		return nil, fmt.Errorf("writing keys for another group: %w", err)
	}
	item, s.receipt = keysItem(&s.attempt, s.receipt, file, access, records, encodedTokens)
	return item, nil
}

// fill fills a page under the read lock. It returns the tokens that go with it, and the views that are no longer needed.
//
// Each round (see Rounds) first sends the tokens that were waiting when it began. Newer tokens get only half of each page, so that they
// cannot keep a round from ending.
func (s *Sender) fill(p *move.Page, maxBytes int) (encodedTokens []byte, spent []*keyspace.View, err error) {
	backlog := s.tokens.TakeBacklog(maxBytes) // without the lock, because it has to skip the tokens of all other slots
	s.machine.RLock()
	defer s.machine.RUnlock()
	if s.ended() {
		return nil, nil, ErrAttemptEnded
	}
	if backlog != nil {
		return backlog, nil, nil
	}
	encodedTokens = s.tokens.TakeFresh(maxBytes / 2)
	p.Reserve(len(encodedTokens))
	rounds := s.queue.Rounds()
	s.machine.Freezing(func() {
		db := s.state.Databases[0]
		scanned := s.addUnsent(db, p)
		if scanned {
			s.queue.Fill(db, p)
		}
		if s.queue.Rounds() > rounds {
			s.tokens.EndRound()
		}
		spent = s.queue.SpentViews()
	})
	return encodedTokens, spent, nil
}

// release releases views. The caller must not hold the machine's lock.
func (s *Sender) release(views []*keyspace.View) {
	for _, v := range views {
		s.machine.ReleaseDatabase(v)
	}
}

// addUnsent adds keys to p, starting at the cursor, and reports whether the scan is complete.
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
		added := s.queue.AddScanned(db, refs, p)
		if !added {
			return false
		}
		if more {
			s.cursor = uint64(slot)<<32 | uint64(next)
			s.scanned += len(refs)
		} else {
			s.cursor = uint64(slot+1) << 32
			s.scanned = 0
		}
	}
}

// Pending returns how many keys are waiting to be sent, and their memory in bytes. For the keys that were never sent, both are
// estimates. largestKey is the largest key in the queue. All are zero after the attempt has ended.
// If only the changes to a key are sent, the key counts with the bytes and the units of work of those changes, instead of with its size.
// The bytes include tokens.
func (s *Sender) Pending() (keys int, bytes int64, largestKey string) {
	s.machine.RLock()
	defer s.machine.RUnlock()
	if s.ended() {
		return 0, 0, ""
	}
	db := s.state.Databases[0]
	first := int(s.cursor >> 32)
	keys, bytes, largestKey = s.queue.Pending(db)
	for slot := range s.attempt.Slots.Minus(slots.Range(0, first-1)).Slots() {
		n, size := s.state.EstimateSlot(slot)
		if slot == first && n > 0 {
			left := max(1, n-s.scanned)
			size = size / int64(n) * int64(left)
			n = left
		}
		keys += n
		bytes += size
	}
	return keys, bytes + s.tokens.Pending(), largestKey
}

// Rounds returns how many rounds Next has completed. The first round is the scan. Each later round sends the keys that were waiting when it
// began.
func (s *Sender) Rounds() int { return s.queue.Rounds() }

// SendsEffects reports whether the feature level lets the Sender cut large keys into pieces, and send only the changes of a key.
func (s *Sender) SendsEffects() bool { return s.effects }

// Receipt returns the number and the digest of the items that Next has returned. The Give item fills in the other fields.
func (s *Sender) Receipt() ownership.Receipt { return s.receipt }

// Close ends the tracking of changes. It may be called more than once.
func (s *Sender) Close() {
	s.detach()
	s.release(s.queue.SpentViews())
}

func (s *Sender) detach() {
	m := s.machine
	m.Lock()
	defer m.Unlock()
	mv := Of(m)
	mv.senders = slices.DeleteFunc(mv.senders, func(other *Sender) bool { return other == s })
	tokens.Of(m).CloseOutbox(s.tokens)
	s.closed = true
	s.state = nil
	s.queue.Clear()
}
