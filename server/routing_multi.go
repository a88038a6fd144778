package server

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file routes WATCH and EXEC. In a spread cluster, the keys of a transaction and its watched keys must be in one slot of database 0,
// or all in other databases.

// otherDatabases stands in the place of a slot for the keys of all databases but 0. They are in group 0.
const otherDatabases = command.Slots

// watchedKeys says where the watched keys of a session are.
type watchedKeys struct {
	slot   int          // as returned by transactionSlot
	number int          // of the group that had the slot at WATCH
	group  *groups.Copy // this node's copy of it; nil if another node watches the keys (relay.go)
	missed bool         // some keys are not watched, so EXEC answers null
}

// transactionSlot is slotOf for a command that is part of a transaction. It tells other databases from commands without keys.
func (s *session) transactionSlot(e *commands.Info, db int, args [][]byte) int {
	if s.databaseOf(e, db) != 0 && !e.Spec.Is(command.PubSub) {
		return otherDatabases
	}
	return guardedSlot(e.Spec, args)
}

// transactionGroup returns the number of the group for a result of transactionSlot.
func (s *session) transactionGroup(r *rerouting, slot int) int {
	m := r.route(s.srv)
	switch {
	case s.pinned:
		return s.group.Number
	case !m.IsSpread() || slot == otherDatabases:
		return core.RootGroup
	}
	return s.srv.groups.GroupOf(m, slot)
}

// watchKeys executes WATCH. It returns an error text, or an empty string.
func (s *session) watchKeys(args [][]byte) string {
	slot := s.transactionSlot(s.lastEntry, s.db, args)
	if s.watched != nil {
		slot = command.CommonSlot(slot, s.watched.slot)
	}
	if slot == command.SeveralSlots && s.usesMap() {
		return errs.CrossSlot
	}
	for r := (rerouting{}); ; {
		w := s.watched // more keys join the earlier ones. If the slot has moved since, EXEC answers null anyway
		if w == nil {
			number := s.transactionGroup(&r, slot)
			w = &watchedKeys{number: number, group: s.srv.groups.Serving(number)}
		}
		w.slot = slot
		switch text, refused := s.watchIn(w, args); {
		case !refused:
			return text
		case s.pinned || !s.awaitSlot(&r):
			return errs.SlotMoving
		}
	}
}

// watchIn watches keys in the group of w. refused is set if that does not have their slot, and nothing is watched.
func (s *session) watchIn(w *watchedKeys, args [][]byte) (text string, refused bool) {
	first := s.watched == nil
	if w.group == nil {
		if text, refused = s.relayWatch(w.number, args); text == "" && !refused {
			s.watched = w
		}
		return text, refused
	}
	if w.group.Enter() == nil {
		w.missed = true
		return "", first
	}
	defer w.group.Exit()
	if s.in(w.group, func() { text = s.awaitWatch() }); text != "" {
		return text, false
	}
	w.group.Machine.Watch(&s.watch, s.db, args[1:])
	s.watched = w
	s.watchedIn.Store(w.group)
	// A copy that does not own the slot would not notice changes of the keys, and may own it again at EXEC.
	if first && w.slot >= 0 && w.slot != otherDatabases && !w.group.Owns(w.slot) {
		s.unwatch()
		return "", true
	}
	return "", false
}

// watchedKeyChanged reports whether this node knows that a watched key has changed. Any goroutine may call it.
func (s *session) watchedKeyChanged() bool {
	g := s.watchedIn.Load()
	return g != nil && g.Machine.Marked(&s.watch)
}

// slotOfMulti returns the common result of transactionSlot for the commands on data and the watched keys.
func (s *session) slotOfMulti(t *transaction) int {
	slot := command.NoSlot
	if s.watched != nil {
		slot = s.watched.slot
	}
	for _, q := range t.queue {
		if q.Route != commands.OnSession && q.refused == "" {
			slot = command.CommonSlot(slot, s.transactionSlot(q.Info, q.db, q.args))
		}
	}
	return slot
}

// routeMulti is dataReplies in the group of the transaction. If the slot of watched keys has moved or is moving, the reply is null.
func (s *session) routeMulti(t *transaction) (replies []byte, text string) {
	for r := (rerouting{}); ; {
		slot := command.NoSlot
		if s.usesMap() {
			if text := t.spreadRefusal(s.srv.rules); text != "" { // the node may have learned only now that the cluster is spread
				return nil, errs.ExecRefused(text)
			}
			if slot = s.slotOfMulti(t); slot == command.SeveralSlots {
				return nil, errs.CrossSlot
			}
		}
		number := s.transactionGroup(&r, slot)
		switch replies, text = s.tryMulti(number, t); {
		case !output.IsRefusal(replies):
			return replies, text
		case s.watched != nil:
			return s.nullArray(), ""
		case s.pinned:
			return replies, ""
		case !s.awaitSlot(&r):
			return nil, errs.SlotMoving
		}
	}
}

// tryMulti is one attempt of routeMulti. A transaction with watched keys runs where they are watched, or is refused.
func (s *session) tryMulti(number int, t *transaction) (replies []byte, text string) {
	g, w := s.srv.groups.Hosted(number), s.watched
	if w != nil && w.group == nil {
		g = nil
	}
	g = g.Enter()
	defer g.Exit()
	switch {
	case w != nil && (w.number != number || w.group != g || w.missed), g == nil && s.pinned:
		return []byte(output.SlotRefusal), ""
	case g == nil:
		return s.relayMulti(number, t)
	}
	s.in(g, func() { replies, text = s.dataReplies(t) })
	return replies, text
}
