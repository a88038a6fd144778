package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// ErrAttemptEnded is returned by Send and Sender.Next if the attempt is not in the stage Leaving or Frozen on this node, if a snapshot
// has replaced the state, or if the Sender was closed.
var ErrAttemptEnded = errors.New("the attempt to move the slots has ended")

// A Sender makes the items that copy the keys of an attempt to the target. It scans the slots once, and remembers which of the
// scanned keys change. It belongs to one node and is not replicated. One goroutine at a time may call its methods, in parallel with Apply.
type Sender struct {
	machine *Machine
	state   *state
	attempt Attempt

	// The methods use these fields under the machine's read lock. The machine uses them under its write lock.
	cursor  uint64   // as that of SCAN: the keys before it were sent
	scanned int      // keys that were sent of the cursor's slot
	changed []string // keys before the cursor that must be sent again, the oldest change first
	queued  map[string]bool
	rounds  int // that are complete
	left    int // changed keys that the present round has still to send; 0 between rounds
	receipt Receipt
	closed  bool
}

// Send returns a Sender for an attempt whose Leave this machine has applied. The caller must close it.
func (m *Machine) Send(a Attempt) (*Sender, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &Sender{machine: m, state: m.state, attempt: a, queued: map[string]bool{}}
	if s.ended() {
		return nil, ErrAttemptEnded
	}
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
	if at := ref.Cursor(); at < s.cursor && s.attempt.Slots.Has(int(at>>32)) && !s.queued[string(key)] {
		name := string(key)
		s.queued[name], s.changed = true, append(s.changed, name)
	}
}

// Next returns the next item for the target: first the keys that were not sent yet, then those that have changed since. It returns nil if
// there are none now. If this machine had applied Freeze before the call, nil is final.
//
// The keys of an item take at most maxBytes of memory, unless there is only one. The item may still need Split. Entries wait while
// it is made. The target must apply all items in their order. An item answers OK, also when it is repeated; after any other status
// the attempt cannot succeed.
func (s *Sender) Next(maxBytes int) (item []byte, err error) {
	p, err := s.fill(int64(maxBytes))
	if err != nil || p.batch == nil {
		return nil, err
	}
	file, access, err := p.batch.Close()
	if err != nil {
		s.Close() // the keys count as sent
		return nil, fmt.Errorf("writing keys for another group: %w", err)
	}
	item, s.receipt = keysItem(&s.attempt, s.receipt, file, access)
	return item, nil
}

// A page is the batch of one item while it is filled.
type page struct {
	batch *keyspace.Batch // nil while it is empty
	room  int64           // bytes
}

// reserve reports whether there is room for size bytes, and takes it. An empty page has room for any size.
func (p *page) reserve(size int64) bool {
	if p.batch == nil {
		p.batch = keyspace.NewBatch()
	} else if size > p.room {
		return false
	}
	p.room -= size
	return true
}

func (s *Sender) fill(maxBytes int64) (page, error) {
	s.machine.mu.RLock()
	defer s.machine.mu.RUnlock()
	p := page{room: maxBytes}
	if s.ended() {
		return p, ErrAttemptEnded
	}
	if s.rounds > 0 && s.left == 0 {
		s.left = len(s.changed)
	}
	if db := s.state.Databases[0]; s.addUnsent(db, &p) {
		if s.addChanged(db, &p); s.left == 0 {
			s.rounds++
		}
	}
	return p, nil
}

// addUnsent adds keys from the cursor on, and reports whether it has reached the end.
func (s *Sender) addUnsent(db *keyspace.Database, p *page) (done bool) {
	var refs []keyspace.Ref // more than one only if their hashes are equal
	for {
		slot, ok := s.attempt.Slots.Next(int(s.cursor >> 32))
		if !ok {
			return true
		}
		s.cursor = max(s.cursor, uint64(slot)<<32)
		size := int64(0)
		refs = refs[:0]
		next, more := db.ScanSlot(uint16(slot), uint32(s.cursor), 1, func(ref keyspace.Ref) {
			refs, size = append(refs, ref), size+db.Size(ref)
		})
		if len(refs) > 0 && !p.reserve(size) {
			return false
		}
		for _, ref := range refs {
			p.batch.Add(db, ref)
		}
		s.cursor, s.scanned = uint64(slot)<<32|uint64(next), s.scanned+len(refs)
		if !more {
			s.cursor, s.scanned = uint64(slot+1)<<32, 0
		}
	}
}

func (s *Sender) addChanged(db *keyspace.Database, p *page) {
	for len(s.changed) > 0 {
		key := []byte(s.changed[0])
		ref, found := db.Find(key)
		switch {
		case !p.reserve(sizeToSend(db, ref, key)):
			return
		case found:
			p.batch.Add(db, ref)
		default:
			p.batch.AddDeleted(key)
		}
		delete(s.queued, s.changed[0])
		s.changed, s.left = s.changed[1:], max(0, s.left-1)
	}
}

// sizeToSend returns about how many bytes a key takes in an item. The key may have been deleted.
func sizeToSend(db *keyspace.Database, ref keyspace.Ref, key []byte) int64 {
	const deletion = 32
	if !ref.Found() {
		return deletion + int64(len(key))
	}
	return db.Size(ref)
}

// Pending returns how many keys are waiting to be sent, and their memory in bytes. For the keys that were never sent, both are
// estimates. largestKey is the largest of those that must be sent again. All are zero after the attempt has ended.
func (s *Sender) Pending() (keys int, bytes int64, largestKey string) {
	s.machine.mu.RLock()
	defer s.machine.mu.RUnlock()
	if s.ended() {
		return 0, 0, ""
	}
	db, largest, first := s.state.Databases[0], int64(0), int(s.cursor>>32)
	for slot := range s.attempt.Slots.Minus(slots.Range(0, first-1)).Slots() {
		n, size := estimateSlot(db, slot)
		if slot == first && n > 0 {
			left := max(1, n-s.scanned)
			n, size = left, size/int64(n)*int64(left)
		}
		keys, bytes = keys+n, bytes+size
	}
	for _, name := range s.changed {
		key := []byte(name)
		ref, _ := db.Find(key)
		size := sizeToSend(db, ref, key)
		if keys, bytes = keys+1, bytes+size; size > largest {
			largest, largestKey = size, name
		}
	}
	return keys, bytes, largestKey
}

// Rounds returns how many rounds Next has completed. The first round is the scan. Each later one has the keys that waited at its start.
func (s *Sender) Rounds() int { return s.rounds }

// Receipt returns the number and the digest of the items that Next has returned. Give adds the rest.
func (s *Sender) Receipt() Receipt { return s.receipt }

// Close ends the tracking of changes. It may be called more than once.
func (s *Sender) Close() {
	m := s.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	m.senders = slices.DeleteFunc(m.senders, func(other *Sender) bool { return other == s })
	s.closed, s.state, s.changed, s.queued = true, nil, nil, nil
}
