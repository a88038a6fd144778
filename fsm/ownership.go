package fsm

import (
	"encoding/hex"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// Which slots of database 0 a machine owns is replicated state (package ownership). cmd_move.go has the items that change it, and
// guard.go refuses commands. The keys of slots that are not owned are hidden; see keyspace.Database.Restrict.

// The types of package ownership that the machine's methods use.
type (
	// Ownership is the state of a machine's slots.
	Ownership = ownership.State
	// An Attempt is one try to move slots from one group to another.
	Attempt = ownership.Attempt
	// A Receipt says what the target must have before it takes the slots.
	Receipt = ownership.Receipt
)

// auxOwnership is the auxiliary field of a snapshot that stores the Ownership. It is left out until group 0 takes part in a move.
const auxOwnership = "redraft-ownership"

// sweepPerEntry is the maximum number of leftover keys that an entry deletes, and that each Drop deletes in addition.
const sweepPerEntry = 1000

// Ownership returns the state of the machine's slots, which the caller must not change. It takes no lock.
func (m *Machine) Ownership() *Ownership { return m.ownership.Load() }

// OnOwnership sets the function that is called after each change of the ownership, under the machine's lock.
func (m *Machine) OnOwnership(f func(*Ownership)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.onOwnership = f
}

// publishOwnership makes the ownership of the state visible to Ownership.
func (m *Machine) publishOwnership() {
	if o := m.state.ownership; m.ownership.Load() != o {
		m.ownership.Store(o)
		if m.onOwnership != nil {
			m.onOwnership(o)
		}
	}
}

// setOwnership replaces the ownership. Nobody may change o afterwards.
func (st *state) setOwnership(o *Ownership) {
	st.ownership = o
	st.Guarded = !o.Whole()
	st.sweeping = !o.Leftover.IsEmpty()
	st.restrict()
}

// restrict passes the ownership on to database 0. It must be called when that has been replaced.
func (st *state) restrict() {
	if st.Guarded {
		st.Databases[0].Partition() // it visits all deadlines, which must not happen at Freeze, when writes wait
	}
	st.Databases[0].Restrict(st.ownership.Owned, st.ownership.Writable())
}

// hasMoved reports whether the ownership differs from the first one of group 0.
func (st *state) hasMoved() bool {
	return st.Guarded || st.ownership.LastAttempt > 0 || len(st.ownership.Arrivals) > 0
}

func (st *state) readOwnership(text string) error {
	o, err := ownership.Decode([]byte(text))
	if err == nil {
		st.setOwnership(o)
	}
	return err
}

// changeOwnership applies a change to a copy of the ownership, and informs everything that depends on the slots.
func (m *Machine) changeOwnership(change func(o *Ownership)) {
	st := m.state
	old, next := st.ownership, st.ownership.Clone()
	change(next)
	if next.Equal(old) {
		return
	}
	st.setOwnership(next)
	m.publishOwnership() // first, so that a client that is refused finds the reason
	if next.Stage == ownership.Frozen {
		m.refuseWaiting()
	}
	if !old.Owned.Minus(next.Owned).IsEmpty() {
		m.slotsLost()
	}
}

// refuseWaiting ends the blocking commands that name a key which they must not change.
func (m *Machine) refuseWaiting() {
	var refused []*blocked.Command
	m.state.Blocked.Each(func(c *blocked.Command) bool {
		f := footprint{state: m.state, writing: true}
		if spec, args, h, err := m.readItem(c.Item, nil); err == nil {
			f.addCommand(spec, h.DB, args) // c.Keys lacks the destination of BLMOVE
		}
		if f.refused {
			refused = append(refused, c)
		}
		return true
	})
	for _, c := range refused {
		m.refuseWaiter(c)
	}
}

// sweep deletes up to sweepPerEntry keys and tokens of leftover slots. Only the search indexes learn of that, because the keys are hidden.
func (m *Machine) sweep() {
	db, left := m.state.Databases[0], m.state.deletionsPerEntry(sweepPerEntry)
	m.state.tokens.Sweep(&m.state.ownership.Leftover, sweepPerEntry)
	var empty slots.Set
	for slot := range m.state.ownership.Leftover.Slots() {
		left -= db.ClearEach(slot, left, m.state.indexes.KeyChanged)
		if db.StoredIn(slot) == 0 && m.state.tokens.InSlot(slot) == 0 {
			empty.Add(slot)
		}
	}
	m.changeOwnership(func(o *Ownership) { o.Swept(empty) })
}

// keysIn returns the number of keys of database 0 in a set of slots, hidden ones included.
func (st *state) keysIn(set slots.Set) (n uint64) {
	for slot := range set.Slots() {
		n += uint64(st.Databases[0].StoredIn(slot))
	}
	return n
}

// serves reports whether a command may read a key or, if write is set, change it.
func (st *state) serves(db int, key []byte, write bool) bool {
	if db != 0 {
		return st.hasDatabase(db)
	}
	return !st.Guarded || st.ownership.Serves(int(command.Slot(key)), write)
}

// hasDatabase reports whether a database is in this group. A data group has only database 0.
func (st *state) hasDatabase(db int) bool { return db == 0 || !st.Guarded || st.ownership.Group == 0 }

// SlotBytes returns the number of keys in a slot of database 0, and an estimate of their memory in bytes. The estimate comes from a
// few of the keys. Both are 0 for a slot that is not owned.
func (m *Machine) SlotBytes(slot int) (keys int, bytes int64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return estimateSlot(m.state.Databases[0], slot)
}

func estimateSlot(db *keyspace.Database, slot int) (keys int, bytes int64) {
	const samples = 32
	seen := int64(0)
	db.ScanSlot(uint16(slot), 0, samples, func(ref keyspace.Ref) { seen, bytes = seen+1, bytes+db.Size(ref) })
	keys = db.SlotLen(uint16(slot))
	return keys, bytes * int64(keys) / max(1, seen)
}

// DigestSlots returns the digest of the keys of database 0 in a set of slots, with their deadlines, in hexadecimal. It includes hidden
// keys. It holds the read lock all the time, so it is for tests and DEBUG.
func (m *Machine) DigestSlots(set slots.Set) string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var d keyspace.Digest
	for slot := range set.Slots() {
		m.state.Databases[0].AddSlotTo(&d, slot)
	}
	return hex.EncodeToString(d[:])
}
