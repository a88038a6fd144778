package fsm

import (
	"bytes"
	"testing"
)

// TestPanicLeavesNothingLocked: after a panic in a read, the node must still be able to stop.
func TestPanicLeavesNothingLocked(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(*Machine, Call){
		"Read":       func(m *Machine, c Call) { m.Read(0, 1, []Call{c}) },
		"Follow":     func(m *Machine, c Call) { m.Follow(&Tail{Call: c}, 0, 1) },
		"KeysInSlot": func(m *Machine, _ Call) { m.KeysInSlot(0, 1) },
	} {
		l := newLog(t)
		m, databases := l.m, l.m.state.Databases
		m.state.Databases = nil
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s does not panic without databases", name)
				}
			}()
			read(m, Call{Spec: mustFind(l, "XREAD"), Args: bytes.Fields([]byte("XREAD BLOCK 0 STREAMS k 0"))})
		}()
		m.state.Databases = databases
		if withTurn, _ := m.large.Running(); withTurn > 0 || !m.follows.TryLock() || !m.mu.TryLock() {
			t.Fatalf("%s has left the machine locked", name)
		}
		m.mu.Unlock()
	}
}
