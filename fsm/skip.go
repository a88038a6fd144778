package fsm

import "slices"

// formatSkipped is the first format of a snapshot that can record skipped entries.
const formatSkipped = 2

// Skip records that the entry at index is never applied. Operators decide that when every node fails at the entry because of a
// defect of this program. name identifies the entry, and becomes part of the state. All nodes must skip the same entries, or
// their states differ.
func (m *Machine) Skip(index, term uint64, name string) {
	m.lock()
	defer m.mu.Unlock()
	m.setTerm(term)
	m.state.index = index
	m.state.skipped = append(slices.Clip(m.state.skipped), name)
	m.state.Replication.Break(name)
	if m.state.feed.On {
		m.state.feed.Interrupt()
	}
	m.publish()
}

// Skipped returns the names of the skipped entries, in the order of the log.
func (m *Machine) Skipped() []string { return *m.skipped.Load() }
