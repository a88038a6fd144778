// Package waiting serves commands that wait for a key, such as BLPOP and XREAD BLOCK.
//
// A blocking command that writes must be served on all nodes at the same entry, so it waits in the replicated state (call.State.Blocked):
//
//  1. The client's node registers a [Waiter], and proposes the command inside an item that names its origin ([Blocking]).
//  2. All nodes run the command. If none of its keys has data for it, they add it to the blocked commands.
//  3. When one of its keys changes, all nodes run it again after the current item. A timeout, or one of the items in cmd_blocking.go,
//     also ends the wait.
//  4. The client's node passes the reply to the Waiter. The other nodes discard it, unless the command has a ticket.
//
// A blocking command that is not inside such an item, as in a transaction, does not wait.
//
// A command that only reads needs no entry. It waits as a [Tail], which only its own node knows about.
package waiting

import (
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

const fieldWaiting = "redraft-waiting"

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:     "waiting",
		Commands: blockingCommands,
		Section:  state.Section{Fields: []state.Field{{Name: fieldWaiting, Load: load}}, Freeze: freeze},
		Attach: func(m *machine.Machine) machine.Instance {
			w := &Waiting{machine: m, ready: m.NewContext()}
			w.ready.Access.Nested = true
			return w
		},
	}
}

func freeze(st *state.State) state.Frozen {
	var encoded [][]byte
	st.Blocked.Each(func(c *blocked.Command) bool {
		encoded = append(encoded, c.Append(nil))
		return true
	})
	return state.FrozenFields(fieldWaiting, encoded...)
}

func load(st *state.State, value []byte) error {
	c, err := blocked.Read(value, len(st.Databases))
	if err != nil {
		return err
	}
	if st.Blocked.Of(c.Origin) != nil {
		return state.ErrTwice
	}
	st.Blocked.Add(c)
	return nil
}

// Waiting is the component's instance.
type Waiting struct {
	machine *machine.Machine
	ready   *machine.Context // runs blocked commands again
	waiters waiters
	tails   tails
}

// Of returns m's Waiting component.
func Of(m *machine.Machine) *Waiting { return machine.Find[*Waiting](m) }

// Hooks implements machine.Instance.
func (w *Waiting) Hooks() machine.Hooks {
	return machine.Hooks{
		NewTerm:          w.newTerm,
		BeginEntry:       w.beginEntry,
		EndEntry:         w.ready.End,
		Due:              func() int64 { return machine.Earlier(w.blocked().NextDeadline(), w.blocked().NextRetry()) },
		Expire:           w.expire,
		DatabasesChanged: w.databasesChanged,
		CheckState:       w.checkState,
		Replacing:        w.waiters.restored,
		Replaced:         w.replaced,
		Writes:           &machine.WriteHooks{Idle: w.idle, KeyChanged: w.keyChanged, BetweenItems: w.serveReady},
	}
}

func (w *Waiting) blocked() *blocked.Commands { return w.machine.State().Blocked }

func (w *Waiting) idle() bool {
	b := w.blocked()
	return b.Len() == 0 && b.Ready.Len() == 0 && len(w.tails.all) == 0 && w.tails.ready.Len() == 0
}

// newTerm marks all nodes as away: in a new term it is not certain which nodes are running, until each of them says so. Before
// call.LevelFailover, all waiting commands end instead.
func (w *Waiting) newTerm() {
	if w.machine.State().Level >= call.LevelFailover {
		w.markAway("")
		return
	}
	w.dropSelected(anyOrigin)
}

func (w *Waiting) beginEntry() {
	st := w.machine.State()
	for _, c := range st.Blocked.Gone(st.Clock) {
		w.drop(c)
	}
	w.tails.budget = st.ReadWork()
}

// expire ends the commands whose timeout has passed, and retries those whose retry time has come.
func (w *Waiting) expire() {
	st := w.machine.State()
	for c := st.Blocked.Expired(st.Clock); c != nil; c = st.Blocked.Expired(st.Clock) {
		if waiter := w.waiters.byOrigin[c.Origin]; waiter != nil {
			waiter.TimedOut = waiter.timeout
		}
		w.end(c, reply.Sink.NullArray)
	}
	st.Blocked.RetryDue(st.Clock)
}

func (w *Waiting) keyChanged(c machine.KeyChange) {
	written := c.How == call.Written || c.How == call.FieldsExpired
	if w.blocked().Len() > 0 && (written || c.How == call.Expired) {
		w.Signal(blocked.Key{DB: c.DB, Name: bigcopy.String(c.Key)})
	}
	if len(w.tails.all) > 0 && written {
		w.tails.touched(blocked.Key{DB: c.DB, Name: bigcopy.String(c.Key)})
	}
}

func (w *Waiting) databasesChanged(c machine.DatabaseChange) {
	switch c.Kind {
	case machine.Flushed:
		w.blocked().EachKey(c.DB, w.Signal)
	case machine.Swapped:
		w.blocked().EachKey(c.DB, w.Signal)
		w.blocked().EachKey(c.Other, w.Signal)
		w.tails.touchedAll()
	case machine.SlotsFrozen:
		w.refuseFrozen()
	case machine.SlotsLost:
		w.refuseForeignTails()
	}
}

// SignalSlots calls Signal for the keys of database 0 in the slots for which has returns true.
func (w *Waiting) SignalSlots(has func(slot uint16) bool) {
	w.blocked().EachKey(0, func(key blocked.Key) {
		if has(command.Slot([]byte(key.Name))) {
			w.Signal(key)
		}
	})
}

// checkState checks the blocked commands of a snapshot. A command that cannot be run would stop the node when it is served.
func (w *Waiting) checkState(next *state.State) (err error) {
	next.Blocked.Each(func(c *blocked.Command) bool {
		err = checkMayWait(w.machine, len(next.Databases), c.Item)
		return err == nil
	})
	return err
}

func (w *Waiting) replaced() {
	st := w.machine.State()
	if st.Guarded {
		w.refuseForeignTails()
	}
	w.tails.touchedAll()
	w.tails.budget = st.ReadWork()
	w.serveTails()
}
