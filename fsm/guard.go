package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/watch"
)

// While state.Guarded is set, a command is checked twice:
//
//  1. Before it runs, by the keys that it declares. If one is not served, the whole item or call is refused (refusal.go).
//  2. At each lookup of package call. That finds the keys that are not declared, such as those of SORT BY, and those in another
//     database. The command answers with an error, because sending it to another group would not help.
//
// A command on all keys, such as DBSIZE or FLUSHALL, must not cover only some of them without the client's knowledge. A node whose map is
// out of date sends it to group 0. So once slots have left, group 0 refuses it in an item or a transaction. In a script the command answers
// with an error, in every group. Neither applies to an item that is meant for one group (logitem.Header.Partial).

// usesAllKeys reports whether a command uses all keys of database 0 when it runs in the database db.
func usesAllKeys(spec *command.Spec, db int) bool {
	h := call.SlotHooksOf(spec)
	return h.AllKeys != nil && h.AllKeys(db)
}

// hasAllKeys reports whether this is group 0, and has all slots.
func (st *state) hasAllKeys() bool {
	return st.ownership.Group == 0 && st.ownership.Owned == slots.All()
}

// A footprint collects the slots and databases that commands use, and finds out whether the machine serves them all.
// Its methods do not change the machine.
type footprint struct {
	state    *state
	earlier  *refusals  // of the entry; nil outside of an entry
	slots    *slots.Set // if not nil, the slots that are used are added to it
	writing  bool       // the commands may change keys
	scripted bool       // a script calls them
	partial  bool       // commands on all keys may cover only those of this group

	refused bool // something is not served
	flushes bool // a command deletes all keys of database 0
}

// refusals are those of the present entry. A client repeats a refused item later. So the items that the client has sent after it
// must not run before it, and the machine does not know which these are. Therefore it also refuses
//
//   - the later items that use one of the same slots. Otherwise a read of a frozen slot would miss the client's own write.
//   - all later items of clients, when the entry has reached its limit of work. Otherwise they would be proposed again, and might be
//     applied after the slot has thawed.
//
// Internal items, such as the steps of a move, still run then. They keep no order with the commands of clients, and those who propose them
// expect no refusal. So only their number and size bound the rest of such an entry.
type refusals struct {
	any   bool      // an item was refused
	all   bool      // all later items of clients are refused: after a refused flush, or at the limit of work
	slots slots.Set // that the refused items use
}

func (f *footprint) addSlot(slot int, write bool) {
	if f.slots != nil {
		f.slots.Add(slot)
	}
	f.refused = f.refused || !f.state.ownership.Serves(slot, write) || f.earlier != nil && f.earlier.slots.Has(slot)
}

// addCommand adds a command that is not internal.
func (f *footprint) addCommand(spec *command.Spec, db int, args [][]byte) {
	write := f.writing && call.MayChange(spec)
	spec.EachKey(args, func(key []byte, channel bool) {
		if db == 0 || channel {
			f.addSlot(int(command.Slot(key)), write && !channel)
		}
	})
	f.refused = f.refused || !f.state.hasDatabase(db) && !spec.Is(command.PubSub) || f.earlier != nil && f.earlier.all
	h := call.SlotHooksOf(spec)
	if h.Slot != nil && db == 0 && !f.scripted {
		if slot := h.Slot(args); slot != command.NoSlot {
			f.addSlot(slot, false)
		}
	}
	if !usesAllKeys(spec, db) {
		return
	}
	f.refused = f.refused || !f.partial && f.state.ownership.Group == 0 && !f.state.hasAllKeys()
	if spec.IsWrite() {
		f.flushes = true
		f.refused = f.refused || f.state.ownership.Stage == ownership.Given || f.earlier != nil && f.earlier.any
	}
}

// addItem adds a command, or the commands that an internal one runs as a whole.
func (f *footprint) addItem(m *Machine, spec *command.Spec, db int, args [][]byte) {
	if !spec.Is(command.Internal) {
		f.addCommand(spec, db, args)
		return
	}
	h := hooksOf(spec)
	if h.watched != nil {
		watched, _ := f.state.readWatched(h.watched(args))
		watched.Each(func(key watch.Key) {
			if key.DB == 0 {
				f.addSlot(int(command.Slot([]byte(key.Name))), false)
			}
			f.refused = f.refused || !f.state.hasDatabase(key.DB)
		})
	}
	if h.hasToken {
		f.addToken(args[1])
	}
	if h.guarded == nil {
		return
	}
	for _, item := range h.guarded(args) {
		if spec, args, head, err := m.readItem(item, nil); err == nil {
			f.addItem(m, spec, head.DB, args)
		}
	}
}

// refusesItem reports whether an item must be refused, and if so remembers that for the rest of the entry.
func (m *Machine) refusesItem(spec *command.Spec, h logitem.Header, args [][]byte) bool {
	f := footprint{state: m.state, earlier: &m.refusals, writing: true, partial: h.Partial}
	f.addItem(m, spec, h.DB, args)
	if !f.refused {
		return false
	}
	f.slots = &m.refusals.slots
	f.addItem(m, spec, h.DB, args)
	m.refusals.any, m.refusals.all = true, m.refusals.all || f.flushes
	if m.group == 0 && m.state.Level >= call.LevelProduction {
		// A node that has missed RAFT SPREAD relies on the order of its whole proposal: PUBLISH must not overtake a refused SET.
		m.pipeline.stopped = true
	}
	return true
}

// refusesCall reports whether a command that only reads must be refused. queued is set if it is part of a transaction.
func (st *state) refusesCall(c *Call, queued bool) bool {
	f := footprint{state: st, partial: !queued}
	f.addCommand(c.Spec, c.DB, c.Args)
	return f.refused || st.unloaded != nil
}

// nonLocal returns the error for a command that the script must not call because of its slots, or an empty string.
func (h *scripting) nonLocal(spec *command.Spec, args [][]byte) string {
	st := h.ctx.state
	if usesAllKeys(spec, h.db) && !st.hasAllKeys() && (!h.ctx.partial || st.ownership.Owned.IsEmpty()) {
		return errScriptAllKeys
	}
	f := footprint{state: st, writing: h.ctx.Writing, scripted: true, partial: true}
	f.addCommand(spec, h.db, args)
	switch {
	case !f.refused:
		return ""
	case f.flushes:
		return errSlotRefused
	}
	return errScriptNonLocal
}
