package simulator

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/simdisk"
)

// An event is a disk operation that a node is about to perform, or a line that it has just logged.
type event struct {
	op     simdisk.Op // empty for a log line
	path   string     // relative to the root of the disk
	logged string     // the message of a log line
}

func (e event) String() string {
	if e.op == "" {
		return "the line " + strconv.Quote(e.logged)
	}
	return string(e.op) + " " + e.path
}

// A trap waits for one event of a node. It lets a fault begin between two steps of the node, even if no simulated time passes between them.
type trap struct {
	matches func(event) bool
	skip    int // how many matching events pass before it springs
	// act is called on the node's goroutine, before the operation. If it returns an error, the operation fails. act may be nil.
	act func(*process, event) error

	sprung chan struct{}
}

// traps are the traps of a machine. Any goroutine may use them.
type traps struct {
	mu  sync.Mutex
	set []*trap
}

// add sets a trap until it springs, or until remove is called.
func (ts *traps) add(t *trap) (remove func()) {
	t.sprung = make(chan struct{})
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.set = append(ts.set, t)
	return func() {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		ts.set = slices.DeleteFunc(ts.set, func(other *trap) bool { return other == t })
	}
}

// spring springs the first trap that waits for e, and returns the error of its act function.
func (ts *traps) spring(p *process, e event) error {
	t := ts.take(e)
	if t == nil {
		return nil
	}
	defer close(t.sprung)
	if t.act == nil {
		return nil
	}
	return t.act(p, e)
}

func (ts *traps) take(e event) *trap {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for i, t := range ts.set {
		if !t.matches(e) {
			continue
		}
		if t.skip > 0 {
			t.skip--
			continue
		}
		ts.set = slices.Delete(ts.set, i, i+1)
		return t
	}
	return nil
}

// await sets a trap, calls the provoke functions, and waits until the trap has sprung. After the timeout, it gives up and returns false.
func (m *machine) await(t *trap, timeout time.Duration, provoke ...func()) bool {
	remove := m.traps.add(t)
	defer remove()
	for _, f := range provoke {
		f()
	}
	select {
	case <-t.sprung:
		return true
	case <-time.After(timeout):
		return false
	}
}
