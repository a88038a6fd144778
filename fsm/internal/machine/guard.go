package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// While the group does not own all slots (call.State.Guarded), a command is checked twice:
//
//  1. Before it runs, by the keys that it declares. If the group does not serve one of them, the whole item or call is refused
//     (SlotRefuser).
//  2. At each lookup in package call. This check catches undeclared keys, such as keys that SORT BY reads, and keys in another
//     database. The command answers with an error, because sending it to another group would not help.
//
// A command is refused in the same way if a pending transaction holds one of its keys (state.Holds). A script, and a command that finds keys
// in the data, counts as using all keys in the slots of those that it declares. Any other command also uses the keys that are linked to its
// own (module.Linked).
//
// A command on all keys, such as DBSIZE or FLUSHALL, must not cover only some of them without the client's knowledge. A node whose
// cluster map is out of date sends such a command to group 0. So once slots have left, group 0 refuses it in an item or a transaction.
// In a script the command answers with an error, in every group. Neither applies to an item that is meant for one group
// (logitem.Header.Partial).

// UsesAllKeys reports whether a command uses all keys of database 0 when it runs in database number db.
func UsesAllKeys(spec *command.Spec, db int) bool {
	h := call.SlotHooksOf(spec)
	return h.AllKeys != nil && h.AllKeys(db)
}

// A Footprint collects the slots and databases that commands use, and finds out whether the machine serves them all.
// Its methods do not change the machine.
type Footprint struct {
	State    *state.State
	Writing  bool // the commands may change keys
	Scripted bool // a script calls them
	Partial  bool // commands on all keys may cover only the keys of this group
	Unheld   bool // held keys are no reason for a refusal

	// Collect, if not nil, is called with each use of keys in database 0.
	Collect func(KeyUse)

	Refused bool // the commands use a slot or a database that is not served, or must not overtake a refused item
	Flushes bool // a command deletes all keys of database 0

	OtherDatabases bool // a command uses a database other than 0
	Publishes      bool // a command that has no slot may send a message: PUBLISH, or a script without keys

	earlier *refusals  // what the current entry has refused so far; nil outside of an entry
	nested  bool       // the commands are part of an item that has passed the check, and has begun to run
	slots   *slots.Set // if not nil, collects the slots that the commands use
	room    [][]byte   // for the arguments of the next item; nil while it is in use
}

// A KeyUse says that commands use a key of database 0, or any keys of a slot.
type KeyUse struct {
	Slot      uint16
	Key       []byte
	WholeSlot bool // any key of the slot may be used, not only Key
	Writes    bool
	Watches   bool
}

// refusals records what the current entry has refused. A client retries a refused item later, so the items that the client sent after it
// must not run before that retry. The machine does not know which items those are. Therefore it also refuses
//
//   - the later items that use one of the same slots. Otherwise a read of a frozen slot would miss the client's own write.
//   - all later items of clients, once the entry has reached its work limit. Otherwise they would be proposed again, and might be
//     applied after the slot is writable again.
//
// Internal items, such as the steps of a move, still run in both cases. They are not ordered relative to the commands of clients, and their
// proposers do not expect a refusal. The remaining work of such an entry is therefore limited only by the number and size of its internal
// items.
type refusals struct {
	any   bool      // an item was refused
	all   bool      // all later items of clients are refused: after a refused flush, at the work limit, or until keys are evicted
	slots slots.Set // the slots of the refused items
}

// AddSlot adds a slot of database 0.
func (f *Footprint) AddSlot(slot int, write bool) {
	if f.slots != nil {
		f.slots.Add(slot)
	}
	refusedEarlier := f.earlier != nil && f.earlier.slots.Has(slot)
	if refusedEarlier || !f.State.Ownership.Serves(slot, write) {
		f.Refused = true
	}
}

// AddKeys adds a use of keys, and their slot.
func (f *Footprint) AddKeys(u KeyUse) {
	f.AddSlot(int(u.Slot), u.Writes)
	f.checkHolds(u)
}

// addChannel adds a shard channel. Collect gets it as a key that is read, so that its slot does not move while a pending item needs it.
func (f *Footprint) addChannel(name []byte) {
	slot := command.Slot(name)
	f.AddSlot(int(slot), false)
	if f.Collect != nil {
		f.Collect(KeyUse{Slot: slot, Key: name})
	}
}

func (f *Footprint) checkHolds(u KeyUse) {
	if f.Collect != nil {
		f.Collect(u)
	}
	if holds := f.State.Holds; holds != nil && !f.Unheld && !f.Refused {
		f.Refused = isHeld(f.State, u)
	}
}

// checkOutsideSlots is like checkHolds, but for state.OtherDatabases or state.Messages. A command that has begun is not refused for them.
func (f *Footprint) checkOutsideSlots(what uint16) {
	if holds := f.State.Holds; holds != nil && !f.Unheld && !f.Scripted && !f.nested && holds.HoldsKey(what, nil, false) {
		f.Refused = true
	}
}

func isHeld(st *state.State, u KeyUse) bool {
	if u.WholeSlot {
		return st.Holds.HoldsSlot(u.Slot)
	}
	if !st.Holds.HoldsKey(u.Slot, u.Key, true) {
		return false
	}
	// A key that is held only for reading may be read, unless it has expired: its transaction may still find it.
	ref, found := st.Databases[0].Find(u.Key)
	return u.Writes || st.Holds.HoldsKey(u.Slot, u.Key, false) || (found && st.HasExpired(ref))
}

// AddCommand adds a command that is not internal.
func (f *Footprint) AddCommand(spec *command.Spec, db int, args [][]byte) {
	st := f.State
	write := f.Writing && call.MayChange(spec)
	checksKeys := st.Holds != nil || f.Collect != nil
	followsLinks := spec.Spread.FollowsLinks && !f.Scripted // a script has its slots already, or runs on copies of single keys
	wholeSlots := checksKeys && (spec.Script != 0 || followsLinks || spec.DynamicKeysOption(args) != "")
	hasKeys := false
	spec.EachKey(args, func(key []byte, channel bool) {
		hasKeys = true
		switch {
		case channel:
			f.addChannel(key)
		case db == 0:
			f.AddKeys(KeyUse{Slot: command.Slot(key), Key: key, WholeSlot: wholeSlots, Writes: write})
			if checksKeys && !wholeSlots && !f.nested {
				f.addLinks(key, write)
			}
		}
	})
	if !st.HasDatabase(db) && !spec.Is(command.PubSub) {
		f.Refused = true
	}
	switch {
	case spec.Is(command.PubSub) && spec.Spread.Scope == command.ScopeShared:
		f.Publishes = true
		f.checkOutsideSlots(state.Messages)
	case db != 0:
		f.OtherDatabases = true
		f.checkOutsideSlots(state.OtherDatabases)
	case spec.Script != 0 && write:
		f.Publishes = f.Publishes || !hasKeys
		f.checkOutsideSlots(state.Messages)
	}
	if f.earlier != nil && f.earlier.all {
		f.Refused = true
	}
	if slotOf := call.SlotHooksOf(spec).Slot; slotOf != nil && db == 0 && !f.Scripted {
		if slot := slotOf(args); slot != command.NoSlot {
			f.AddSlot(slot, false)
		}
	}
	if UsesAllKeys(spec, db) {
		f.addAllKeys(spec.IsWrite())
	}
}

// addLinks adds the keys that the value of a key names.
func (f *Footprint) addLinks(key []byte, write bool) {
	for _, name := range f.State.Databases[0].LinksOf(key) {
		if other := []byte(name); command.Slot(other) == command.Slot(key) {
			f.checkHolds(KeyUse{Slot: command.Slot(other), Key: other, Writes: write})
		}
	}
}

// addAllKeys adds a command on all keys of database 0.
func (f *Footprint) addAllKeys(write bool) {
	st := f.State
	if !f.Partial && st.Ownership.Group == 0 && !st.HasAllKeys() {
		f.Refused = true
	}
	if !write {
		return
	}
	f.Flushes = true
	refusedEarlier := f.earlier != nil && f.earlier.any
	namesSlots := f.Partial && f.nested && !f.Scripted && st.Level >= call.LevelDefaults // it can leave the given slots alone
	if refusedEarlier || (st.Ownership.Stage == ownership.Given && !namesSlots) {
		f.Refused = true
	}
	if st.Holds != nil || f.Collect != nil {
		for slot := range st.Ownership.Owned.Slots() {
			f.checkHolds(KeyUse{Slot: uint16(slot), WholeSlot: true, Writes: true})
		}
	}
}

// AddItem adds everything that an item may use when it runs, including nested items that are checked only then. It ignores an item that
// cannot be read.
func (f *Footprint) AddItem(m *Machine, item []byte) {
	spec, args, head, err := m.ReadItem(item, f.room[:0])
	if err != nil {
		return
	}
	f.room = nil
	f.Partial = head.Partial
	f.addItem(m, spec, head.DB, args)
	if h := ItemHooksOf(spec); h.Guarded == nil && h.Items != nil {
		for _, nested := range h.Items(args) {
			f.AddItem(m, nested)
		}
	}
	f.room = args
}

// addItem adds the command of an item. For an internal command, it adds what ItemHooks.Footprint reports and the nested commands that must
// all be served (ItemHooks.Guarded).
func (f *Footprint) addItem(m *Machine, spec *command.Spec, db int, args [][]byte) {
	if !spec.Is(command.Internal) {
		f.AddCommand(spec, db, args)
		return
	}
	h := ItemHooksOf(spec)
	if h.Footprint != nil {
		h.Footprint(m, f, args)
	}
	if h.Guarded == nil {
		return
	}
	for _, item := range h.Guarded(args) {
		if spec, args, head, err := m.ReadItem(item, nil); err == nil {
			f.addItem(m, spec, head.DB, args)
		}
	}
}

// refusesItem reports whether an item must be refused, and if so remembers that for the rest of the entry.
func (m *Machine) refusesItem(spec *command.Spec, h *logitem.Header, args [][]byte, nested bool) bool {
	e := &m.entry
	f := &e.footprint
	*f = Footprint{State: m.state, Writing: true, Partial: h.Partial, earlier: &e.refusals, nested: nested}
	defer func() { f.State = nil }() // it must not keep a replaced state in memory
	f.addItem(m, spec, h.DB, args)
	if !f.Refused {
		return false
	}
	// Add the item a second time, now to record its slots.
	f.slots = &e.refusals.slots
	f.addItem(m, spec, h.DB, args)
	e.refusals.any = true
	e.refusals.all = e.refusals.all || f.Flushes
	if m.state.Level >= call.LevelDefaults || (m.group == 0 && m.state.Level >= call.LevelProduction) {
		// A plain connection relies on the order of its whole proposal. So does any client of a node that does not know of RAFT SPREAD yet.
		e.pipeline.stopped = true
	}
	return true
}

// refusesCall reports whether a command that only reads must be refused. queued is set if it is part of a transaction.
func refusesCall(st *state.State, c *Call, queued bool) bool {
	f := Footprint{State: st, Partial: !queued, Unheld: c.IgnoresHolds}
	f.AddCommand(c.Spec, c.DB, c.Args)
	return f.Refused || st.Unloaded != nil
}
