package waiting

import (
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// A blocked command is served only while its client's node is known to be running. Otherwise it could take an element that no client would
// receive. The machine only follows the log in this. It is the leader that checks the nodes, before it proposes a write that could serve
// their commands (package consumers).

// markAway marks a node as away, or all nodes if node is empty. If this node is among them, it has to announce with NodeReturned that it is
// running.
func (w *Waiting) markAway(node string) {
	w.blocked().MarkAway(node)
	w.waiters.checkAway(w.blocked())
}

// returned lets the commands of a node's clients be served again. Commands from the node's other incarnations end.
func (w *Waiting) returned(node string, incarnation uint64) {
	w.DropNode(node, incarnation)
	for _, c := range w.blocked().Return(node, incarnation) {
		for _, key := range c.Keys {
			w.Signal(key)
		}
	}
}

// DropNode ends the commands of a node's clients without a reply. If keptIncarnation is not 0, commands from that incarnation keep waiting.
// The caller holds the write lock.
func (w *Waiting) DropNode(node string, keptIncarnation uint64) {
	w.dropSelected(func(o *logitem.Origin) bool {
		return o.Node == node && (keptIncarnation == 0 || o.Incarnation != keptIncarnation)
	})
}

// NeedsReturn reports whether NodeReturned is needed for this incarnation of a node: commands of its clients are not served, or commands of an
// earlier incarnation still wait.
func NeedsReturn(m *machine.Machine, node string, incarnation uint64) bool {
	m.RLock()
	defer m.RUnlock()
	st := m.State()
	if st.Level < call.LevelFailover {
		return false
	}
	return st.Blocked.IsAway(node, incarnation) || st.Blocked.HasNode(node, incarnation)
}

// Served returns the nodes that have waiting commands and are not marked as away.
func Served(m *machine.Machine) []string {
	m.RLock()
	defer m.RUnlock()
	return m.State().Blocked.Present()
}

// Waits reports whether there are commands that DropWaiting would end.
func Waits(m *machine.Machine, node string, keptIncarnation uint64) bool {
	m.RLock()
	defer m.RUnlock()
	return m.State().Blocked.HasNode(node, keptIncarnation)
}

// Deadlines returns how many commands of a node's clients wait with a timeout.
func Deadlines(m *machine.Machine, node string) int {
	m.RLock()
	defer m.RUnlock()
	n := 0
	m.State().Blocked.Each(func(c *blocked.Command) bool {
		if c.Deadline != 0 && c.Origin.Node == node {
			n++
		}
		return true
	})
	return n
}

// AwaitedKeys returns the number of distinct keys that a node's clients are blocked on. The second result counts only those keys whose
// deletion would end a wait. The caller holds the lock.
func AwaitedKeys(st *state.State, node string) (awaited, needed int) {
	isNeeded := map[blocked.Key]bool{}
	st.Blocked.Each(func(c *blocked.Command) bool {
		if c.Origin.Node != node {
			return true
		}
		for _, key := range c.Keys {
			if isNeeded[key] {
				continue
			}
			isNeeded[key] = c.NeedsKey
			if c.NeedsKey {
				needed++
			}
		}
		return true
	})
	return len(isNeeded), needed
}
