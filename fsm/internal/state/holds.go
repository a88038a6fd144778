package state

import "github.com/redraftdb/redraft/fsm/command"

// Holds are the keys of database 0 that pending transactions have reserved (package crossgroup). Other commands on these keys are refused,
// and the keys do not expire.
type Holds interface {
	// HoldsKey reports whether a command must wait before it uses a key: before it changes the key if write is set, and otherwise before it
	// reads the key.
	HoldsKey(slot uint16, key []byte, write bool) bool
	// HoldsSlot reports whether a command must wait before it uses keys of a slot that it has not named. Even a key that is held only for
	// reading makes it wait: that key may have expired, and a script cannot be refused once it has begun.
	HoldsSlot(slot uint16) bool
	// Pins reports whether a pending transaction has already looked at a key, so that not even a blocked client may change it.
	Pins(slot uint16, key []byte) bool
	// Protects reports whether a key must not be evicted.
	Protects(slot uint16, key []byte) bool
}

// These numbers take the place of a slot, for what a transaction can hold besides keys of database 0. Each has one key, which is empty.
const (
	OtherDatabases = command.Slots + iota // all keys of all other databases
	Messages                              // the order of the messages that PUBLISH and scripts send in the group
)

// IsHeld reports whether a pending transaction holds a key, for any use.
func (st *State) IsHeld(db int, key []byte) bool {
	return st.Holds != nil && db == 0 && st.Holds.HoldsKey(command.Slot(key), key, true)
}

// IsProtected reports whether a pending transaction keeps a key from being evicted.
func (st *State) IsProtected(db int, key []byte) bool {
	return st.Holds != nil && db == 0 && st.Holds.Protects(command.Slot(key), key)
}

// MayRefuse reports whether commands must be checked before they run, because some slots are not served or some keys are held.
func (st *State) MayRefuse() bool { return st.Guarded || st.Holds != nil }

// SetHolds replaces st.Holds. It is nil while no key is held.
func (st *State) SetHolds(holds Holds) {
	changed := (st.Holds == nil) != (holds == nil)
	st.Holds = holds
	if changed {
		st.spareHeldKeys()
	}
}

// spareHeldKeys keeps the held keys from expiring. It must be called whenever database 0 has been replaced.
func (st *State) spareHeldKeys() {
	if st.Holds == nil {
		st.Databases[0].Spare(nil)
	} else {
		st.Databases[0].Spare(func(key []byte) bool { return st.IsHeld(0, key) })
	}
}
