package stream

import "github.com/redraftdb/redraft/fsm/value"

// This file wraps the two kinds of index in types that are not generic. Otherwise every package that can reach a Group would compile all
// methods of index again; see package ordered. For the same reason, no method here may have an index in its signature.

// pendingEntries is the index of a group's pending entries.
type pendingEntries index[Pending]

func newPendingEntries() pendingEntries {
	return pendingEntries(newIndex(func(p *Pending) ID { return p.ID }))
}

func (x *pendingEntries) fork() pendingEntries { return pendingEntries((*index[Pending])(x).fork()) }

func (x *pendingEntries) copyTo(m *value.Memory) pendingEntries {
	return pendingEntries((*index[Pending])(x).copyTo(m))
}

func (x *pendingEntries) get(key Pending) (Pending, bool) { return (*index[Pending])(x).get(key) }
func (x *pendingEntries) last() (Pending, bool)           { return (*index[Pending])(x).last() }

func (x *pendingEntries) set(m *value.Memory, p Pending) (old Pending, replaced bool) {
	return (*index[Pending])(x).set(m, p)
}

func (x *pendingEntries) delete(m *value.Memory, key Pending) (Pending, bool) {
	return (*index[Pending])(x).delete(m, key)
}

func (x *pendingEntries) ascend(key Pending, visit func(Pending) bool) {
	(*index[Pending])(x).ascend(key, visit)
}

// pendingIDs is the index of the IDs that are pending for a consumer.
type pendingIDs index[ID]

func newPendingIDs() pendingIDs { return pendingIDs(newIndex(func(id *ID) ID { return *id })) }

func (x *pendingIDs) fork() pendingIDs                    { return pendingIDs((*index[ID])(x).fork()) }
func (x *pendingIDs) copyTo(m *value.Memory) pendingIDs   { return pendingIDs((*index[ID])(x).copyTo(m)) }
func (x *pendingIDs) set(m *value.Memory, id ID)          { (*index[ID])(x).set(m, id) }
func (x *pendingIDs) delete(m *value.Memory, id ID)       { (*index[ID])(x).delete(m, id) }
func (x *pendingIDs) ascend(from ID, visit func(ID) bool) { (*index[ID])(x).ascend(from, visit) }
