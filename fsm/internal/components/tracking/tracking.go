// Package tracking tells a node which keys change, so that it can notify the clients that cache what they have read (CLIENT TRACKING). The
// package has no replicated state.
package tracking

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name: "tracking",
		Attach: func(m *machine.Machine) machine.Instance {
			t := &Tracking{machine: m}
			t.held.tracking = t
			t.unlinked = t.keyUnlinked
			return t
		},
	}
}

// A Tracker learns which keys change, for clients of this node that cache what they have read. Its methods are called one at a
// time, in the order of the log and under the machine's lock. Their arguments are valid only during the call.
//
// Read reports only commands that run in entries. Other reads are reported by machine.Call.Then, which is also called under the lock.
// So the Tracker always learns of a read before the key can change.
type Tracker interface {
	// Changed is called when a key of any database has changed or was deleted. author is the client that made the change. It is nil if the
	// item does not name its client (logitem.Header.Author), or if the key has expired.
	Changed(author *logitem.Origin, key []byte)
	// Flushed is called when any key may have changed. author is as in Changed.
	Flushed(author *logitem.Origin)
	// Read is called when a command of an entry has read data for author and has been answered. With redis-version 8.6, Read is called for
	// the commands that a script runs, rather than for the script itself.
	Read(author *logitem.Origin, spec *command.Spec, args [][]byte)
	// Applied is called at the end of each entry.
	Applied()
}

// Tracking is the component's instance.
type Tracking struct {
	machine *machine.Machine
	tracker Tracker // nil for none
	held    held

	unlinked func(key string) // keyUnlinked, so that watchLinks need not allocate
}

// Of returns m's Tracking component.
func Of(m *machine.Machine) *Tracking { return machine.Find[*Tracking](m) }

// Track sets the tracker; nil for none.
func (t *Tracking) Track(tracker Tracker) {
	t.machine.Lock()
	defer t.machine.Unlock()
	t.tracker = tracker
}

// Hooks implements machine.Instance.
func (t *Tracking) Hooks() machine.Hooks {
	return machine.Hooks{
		BeginEntry:       t.watchLinks,
		EndEntry:         t.endEntry,
		KeysRead:         t.keysRead,
		DatabasesChanged: t.databasesChanged,
		Replacing:        func(*state.State) { t.flushed(nil) },
		Writes: &machine.WriteHooks{
			Idle:       func() bool { return t.tracker == nil },
			KeyChanged: t.keyAndLinksChanged,
		},
	}
}

func (t *Tracking) endEntry() {
	if t.tracker != nil {
		t.tracker.Applied()
	}
}

func (t *Tracking) keysRead(spec *command.Spec, args [][]byte) {
	switch author := t.machine.Entry().Author; {
	case t.tracker == nil:
	case t.machine.InSavepoint():
		t.held.add(author, spec, args...)
	default:
		t.tracker.Read(author, spec, args)
	}
}

func (t *Tracking) keyChanged(c machine.KeyChange) {
	if t.tracker == nil {
		return
	}
	switch c.How {
	case call.Written, call.FieldsExpired:
		t.changed(t.machine.Entry().Author, c.Key)
	case call.Expired:
		t.changed(nil, c.Key)
	}
}

func (t *Tracking) changed(author *logitem.Origin, key []byte) {
	if t.machine.InSavepoint() {
		t.held.add(author, nil, key)
	} else {
		t.tracker.Changed(author, key)
	}
}

func (t *Tracking) databasesChanged(c machine.DatabaseChange) {
	switch c.Kind {
	case machine.FlushEnded:
		t.watchLinks()
		t.flushed(t.machine.Entry().Author)
	case machine.Swapped:
		if c.DB != c.Other {
			t.flushed(t.machine.Entry().Author)
		}
	case machine.SlotsLost:
		t.flushed(nil) // clients also cache that a key does not exist
	}
}

func (t *Tracking) flushed(author *logitem.Origin) {
	switch {
	case t.tracker == nil:
	case t.machine.InSavepoint():
		t.held.add(author, nil)
	default:
		t.tracker.Flushed(author)
	}
}

// tell makes a call that was held back.
func (t *Tracking) tell(c heldCall) {
	switch {
	case c.spec != nil:
		t.tracker.Read(c.author, c.spec, c.args)
	case len(c.args) > 0:
		t.tracker.Changed(c.author, c.args[0])
	default:
		t.tracker.Flushed(c.author)
	}
}
