package machine

import (
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// SweepPerEntry is the maximum number of leftover keys that one call of Sweep deletes.
const SweepPerEntry = 1000

// ChangeOwnership calls change with a copy of the ownership state. If the copy then differs, ChangeOwnership installs it and informs
// everything that depends on the slots.
func (m *Machine) ChangeOwnership(change func(o *ownership.State)) {
	old := m.state.Ownership
	next := old.Clone()
	change(next)
	if next.Equal(old) {
		return
	}
	m.state.SetOwnership(next)
	if !m.savepoint.open { // otherwise it is published at the commit
		m.publishOwnership() // before the hooks run, so that a client that they refuse can find out why
	}
	if next.Stage == ownership.Frozen {
		m.databasesChanged(DatabaseChange{Kind: SlotsFrozen})
	}
	if !old.Owned.Minus(next.Owned).IsEmpty() {
		m.databasesChanged(DatabaseChange{Kind: SlotsLost})
	}
}

// SlotsGained must be called after the group has taken ownership of the slots of a move.
func (m *Machine) SlotsGained(a ownership.Attempt) {
	m.databasesChanged(DatabaseChange{Kind: SlotsGained, Attempt: a})
}

// Sweep deletes some keys of the slots that have left the group, and what the components have stored for them. Every entry calls it
// while there are such slots.
func (m *Machine) Sweep() {
	db := m.state.Databases[0]
	leftover := &m.state.Ownership.Leftover
	left := m.DeletionsPerEntry(SweepPerEntry)
	for i := range m.hooks {
		if sweep := m.hooks[i].Sweep; sweep != nil {
			sweep(leftover)
		}
	}
	var empty slots.Set
	for slot := range leftover.Slots() {
		left -= db.ClearEach(slot, left, m.HiddenKeyChanged)
		if db.StoredIn(slot) == 0 && !m.componentKeeps(slot) {
			empty.Add(slot)
		}
	}
	m.ChangeOwnership(func(o *ownership.State) { o.Swept(empty) })
}

// componentKeeps reports whether a component still stores data for a slot.
func (m *Machine) componentKeeps(slot int) bool {
	for i := range m.hooks {
		if keeps := m.hooks[i].Keeps; keeps != nil && keeps(slot) {
			return true
		}
	}
	return false
}

// Drain asks the components whether the slots of an attempt may be frozen; see Hooks.Drain.
func (m *Machine) Drain(a ownership.Attempt) (drained bool) {
	drained = true
	for i := range m.hooks {
		if drain := m.hooks[i].Drain; drain != nil && !drain(a) {
			drained = false
		}
	}
	return drained
}

// HasUnfinished reports whether a component keeps the group from being sealed; see Hooks.Unfinished.
func (m *Machine) HasUnfinished() bool {
	for i := range m.hooks {
		if unfinished := m.hooks[i].Unfinished; unfinished != nil && unfinished() {
			return true
		}
	}
	return false
}
