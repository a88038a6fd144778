package waiting

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Signal marks a key as ready if commands wait for it, and it may have data for them or one of them must learn of its deletion. serveReady
// then serves these commands.
func (w *Waiting) Signal(key blocked.Key) {
	st := w.machine.State()
	if !st.Blocked.Awaited(key) {
		return
	}
	ref, found := st.Databases[key.DB].Find([]byte(key.Name))
	if (found && canUnblock(ref.Type())) || st.Blocked.Needed(key) {
		st.Blocked.Ready.Add(key)
	}
}

// canUnblock reports whether there are blocking commands for values of a type.
func canUnblock(t keyspace.Type) bool {
	return t == keyspace.TypeList || t == keyspace.TypeZSet || t == keyspace.TypeStream
}

// serveReady serves the commands that wait for ready keys, until no key is ready. It takes the keys in the order in which they
// became ready, and the commands for each key in the order in which they began to wait.
func (w *Waiting) serveReady() {
	st, entry := w.machine.State(), w.machine.Entry()
	keys := &st.Blocked.Ready
	if keys.Len() > 0 {
		w.ready.Budget = st.ItemWork() // shared by all the commands that are served here
		entry.Work += w.ready.Budget
		for keys.Len() > 0 {
			for _, key := range keys.Take() {
				w.serveKey(key)
			}
		}
		entry.Work -= w.ready.Budget
	}
	if w.tails.ready.Len() > 0 {
		w.serveTails()
	}
}

func (w *Waiting) serveKey(key blocked.Key) {
	st := w.machine.State()
	if name := []byte(key.Name); st.Holds != nil && key.DB == 0 && st.Holds.Pins(command.Slot(name), name) {
		return // the key is signalled again when its transaction ends
	}
	if !st.Settings.Data.Version.Dialect().Collections.LeavesExpired || st.Blocked.Needed(key) {
		w.deleteIfExpired(key)
	}
	for c := st.Blocked.Next(key, nil); c != nil; c = st.Blocked.Next(key, c) {
		ref, found := st.Databases[key.DB].Find([]byte(key.Name))
		found = found && !st.HasExpired(ref)
		if !found && !st.Blocked.Needed(key) {
			return
		}
		switch {
		case !found && !c.NeedsKey:
		case w.isForbidden(c):
			w.drop(c)
		case w.usesOtherHeldKey(c, key):
			w.end(c, machine.RefuseSlot)
		default:
			w.serve(c, key)
		}
	}
}

// isForbidden reports whether the user of a blocked command has lost the right to run it. The client's node ends the wait when it learns of
// that, but a push may come first.
func (w *Waiting) isForbidden(c *blocked.Command) bool {
	if c.User == "" {
		return false
	}
	st := w.machine.State()
	u := st.Users.Named(c.User)
	if u == nil || u.Unrestricted() {
		return u == nil
	}
	spec, args, h, err := w.machine.ReadItem(c.Item, nil)
	return err == nil && u.CheckAt(acl.Place{DB: h.DB, Databases: st.Settings.Databases}, spec, args).Reason != acl.Allowed
}

// usesOtherHeldKey reports whether a pending transaction holds one of a blocked command's keys, apart from the ready one. The command must
// then take its turn after that transaction. It may use the ready key at once, because it was waiting before the key's holders came.
func (w *Waiting) usesOtherHeldKey(c *blocked.Command, ready blocked.Key) (held bool) {
	st := w.machine.State()
	if st.Holds == nil {
		return false
	}
	if spec, args, h, err := w.machine.ReadItem(c.Item, nil); err == nil {
		spec.EachKey(args, func(key []byte, _ bool) { held = held || (string(key) != ready.Name && st.IsHeld(h.DB, key)) })
	}
	return held
}

// deleteIfExpired deletes a ready key that has expired, as Redis does. Below call.LevelMigration it leaves that to active expiry.
func (w *Waiting) deleteIfExpired(key blocked.Key) {
	st := w.machine.State()
	if st.Level < call.LevelMigration || st.Settings.Data.ImportMode || st.OnlySourceMayWrite() {
		return
	}
	db := st.Databases[key.DB]
	name := []byte(key.Name)
	if ref, found := db.Find(name); found && st.HasExpired(ref) && !db.Paused(ref) && !st.IsHeld(key.DB, name) {
		w.machine.DeleteExpired(key.DB, name, ref)
	}
}

// serve runs a blocked command again because key is ready. The command looks only at that key, unless the dialect reruns blocked commands
// on all their keys. If the command finds no data, it keeps waiting.
func (w *Waiting) serve(c *blocked.Command, key blocked.Key) {
	st, entry := w.machine.State(), w.machine.Entry()
	entry.Author = &c.Origin
	defer func() { entry.Author = nil }()

	ctx := w.ready
	ctx.Waiting = call.Waiting{Ready: []byte(key.Name)}
	ended := ctx.Apply(c.Item, machine.ItemSeed(st.Seed, int(st.Index)), w.waiters.sink(c.Origin))
	w.machine.EndUnit()
	if ctx.Waiting.Served || !ended {
		st.Blocked.Remove(c)
		w.waiters.answered(c.Origin)
	} else {
		st.Blocked.RetryBy(c, ctx.Waiting.Retry)
	}
}

// end ends the wait of a command, and calls writeReply to answer it.
func (w *Waiting) end(c *blocked.Command, writeReply func(out reply.Sink)) {
	w.blocked().Remove(c)
	w.machine.EndedUnserved(c.Item)
	writeReply(w.waiters.sink(c.Origin))
	w.waiters.answered(c.Origin)
}

// EndTicket ends the wait of the command with a ticket, as a timeout would. The caller holds the write lock.
func (w *Waiting) EndTicket(t logitem.Ticket) {
	for _, c := range slices.Clone(w.blocked().WithTicket(t)) {
		w.end(c, reply.Sink.NullArray)
	}
}

// EndAll ends the wait of all blocked commands with an error. The caller holds the write lock.
func (w *Waiting) EndAll(problem string) {
	for _, c := range w.blocked().Select(anyOrigin) {
		w.end(c, func(out reply.Sink) { out.Error(problem) })
	}
}

// refuseFrozen refuses the blocked commands that name a key they can no longer write, because its slot is frozen for a move.
func (w *Waiting) refuseFrozen() {
	var refused []*blocked.Command
	w.blocked().Each(func(c *blocked.Command) bool {
		f := machine.Footprint{State: w.machine.State(), Writing: true, Unheld: true}
		if spec, args, h, err := w.machine.ReadItem(c.Item, nil); err == nil {
			f.AddCommand(spec, h.DB, args) // c.Keys lacks the destination of BLMOVE
		}
		if f.Refused {
			refused = append(refused, c)
		}
		return true
	})
	for _, c := range refused {
		w.end(c, machine.RefuseSlot)
	}
}

// drop ends the wait of a command without a reply.
func (w *Waiting) drop(c *blocked.Command) {
	w.blocked().Remove(c)
	w.machine.EndedUnserved(c.Item)
	w.waiters.lost(c.Origin)
}

// dropSelected drops each command whose origin satisfies match.
func (w *Waiting) dropSelected(match func(*logitem.Origin) bool) {
	for _, c := range w.blocked().Select(match) {
		w.drop(c)
	}
}

func anyOrigin(*logitem.Origin) bool { return true }
