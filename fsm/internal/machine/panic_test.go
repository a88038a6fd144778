package machine_test

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestPanicLeavesNothingLocked: after a panic in a read, the node must still be able to stop.
func TestPanicLeavesNothingLocked(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(*fsm.Machine, fsm.Call){
		"Read":       func(m *fsm.Machine, c fsm.Call) { m.Read(0, 1, []fsm.Call{c}) },
		"Follow":     func(m *fsm.Machine, c fsm.Call) { m.Follow(&fsm.Tail{Call: c}, 0, 1) },
		"KeysInSlot": func(m *fsm.Machine, _ fsm.Call) { m.KeysInSlot(0, 1) },
	} {
		l := machinetest.NewLog(t)
		m, databases := l.M, l.State().Databases
		l.Core().State().Databases = nil
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s does not panic without databases", name)
				}
			}()
			read(m, fsm.Call{Spec: machinetest.SpecOf(l, "XREAD"), Args: bytes.Fields([]byte("XREAD BLOCK 0 STREAMS k 0"))})
		}()
		l.Core().State().Databases = databases
		if withTurn, _ := l.Core().LargeReads().Running(); withTurn > 0 || !l.Core().TryLockFollowing() || !l.Core().TryLock() {
			t.Fatalf("%s has left the machine locked", name)
		}
		l.Core().Unlock()
	}
}
