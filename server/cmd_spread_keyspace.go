package server

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// This file has the commands on all keys of database 0 in a spread cluster. They cover the scope of the session (allkeys.go).

func spreadSize(e *commandInfo) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		found, text := s.collectRead(e, args, true)
		if text != "" {
			s.out.Error(text)
			return
		}
		var sum int64
		for i := range found {
			sum += integerIn(found[i].reply)
		}
		s.out.Int(sum)
	}
}

func spreadKeys(e *commandInfo) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		found, text := s.collectRead(e, args, false)
		if text != "" {
			s.out.Error(text)
			return
		}
		var keys [][]byte
		for i := range found {
			for _, element := range elementsOf(found[i].reply) {
				if key, _ := bulkIn(element); found[i].slots.Has(int(command.Slot(key))) {
					keys = append(keys, element)
				}
			}
		}
		s.out.Array(len(keys))
		for _, key := range keys {
			s.out.WriteRaw(key)
		}
	}
}

// spreadRandomKey chooses among the keys that the groups have drawn, by their numbers of slots.
func spreadRandomKey(e *commandInfo) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		found, text := s.collectRead(e, args, false)
		if text != "" {
			s.out.Error(text)
			return
		}
		var chosen []byte
		total := 0
		for i := range found {
			if key, ok := bulkIn(found[i].reply); ok {
				weight := found[i].slots.Len()
				if total += weight; rand.IntN(total) < weight {
					chosen = key
				}
			}
		}
		if total == 0 {
			s.out.Null()
			return
		}
		s.out.Bulk(chosen)
	}
}

// cursorSlotShift is the position of the slot in a cursor of SCAN.
const cursorSlotShift = 32

// spreadScan sends SCAN to the owner of the cursor's slot. That stops at the first slot that it does not own, and returns a cursor for it.
// All groups order keys in the same way, so a cursor stays valid when its slot moves.
func spreadScan(e *commandInfo) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		scope := s.scope(s.srv.clusterMap())
		// skip returns the first cursor in the scope from a cursor on. If there is none, it is one behind all slots.
		skip := func(text []byte) (cursor []byte, slot int) {
			n, err := strconv.ParseUint(string(text), 10, 64)
			from := int(min(n>>cursorSlotShift, slots.Count))
			switch slot, found := scope.Next(from); {
			case err != nil:
				return text, command.NoSlot
			case !found:
				return strconv.AppendUint(nil, slots.Count<<cursorSlotShift, 10), command.NoSlot
			case slot > from:
				return strconv.AppendUint(nil, uint64(slot)<<cursorSlotShift, 10), slot
			}
			return text, from
		}
		page := []routedCommand{{commandInfo: e, args: slices.Clone(args)}} // without a slot, group 0 checks the arguments
		page[0].args[1], page[0].slot = skip(args[1])
		s.runEach(page)
		elements := elementsOf(page[0].reply)
		if len(elements) != 2 {
			s.writeReply(page[0].reply)
			return
		}
		next, _ := bulkIn(elements[0])
		if _, slot := skip(next); slot == command.NoSlot {
			next = []byte("0")
		}
		s.out.Array(2)
		s.out.Bulk(next)
		s.out.WriteRaw(elements[1])
	}
}

// spreadFlush returns the handler of FLUSHDB, or with all that of FLUSHALL.
func spreadFlush(e *commandInfo, all bool) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		if s.db != 0 && !all {
			s.writeReply(s.runInRoot(e, args).reply)
			return
		}
		db := s.db
		s.db = 0 // data groups have no other
		text := s.flushGroups(e, args, all && !s.seesOneShard())
		s.db = db
		okOrError(s.out, text)
	}
}

// flushGroups sends a flush to the groups in the scope, and with root to group 0 in any case. It returns an error text, or "".
//
// Slots may move from a group that is not flushed yet to one that is. But the source refuses the flush from GIVE until the map has the
// move. So a slot is certainly empty if two things hold: its group has applied the flush, and a later map shows that the slot has not
// moved. The owners of the other slots get the flush again.
func (s *session) flushGroups(e *commandInfo, args [][]byte, root bool) string {
	left, applied := s.scope(s.srv.clusterMap()), false
	item := logitem.Header{Author: s.author(false), Partial: true}.Append(nil, args)
	for r := (rerouting{}); !left.IsEmpty() || root; {
		before := r.route(s.srv)
		var parts []routedCommand
		for i := range before.Groups {
			if g := &before.Groups[i]; !g.Slots.Intersect(left).IsEmpty() || root && g.Number == rootGroup {
				parts = append(parts, routedCommand{commandInfo: e, args: args, slot: command.NoSlot, group: g.Number, item: item})
			}
		}
		s.runEach(parts)
		parts = slices.DeleteFunc(parts, func(c routedCommand) bool { return isRefusal(c.reply) })
		if text := errorOfParts(parts, applied); text != "" {
			return text
		}
		applied = applied || len(parts) > 0
		text := s.awaitLinearizable()
		after := s.srv.clusterMap()
		for _, c := range parts {
			left, root = left.Minus(stayedIn(before.Group(c.group), after.Group(c.group))), root && c.group != rootGroup
		}
		if s.seesOneShard() {
			left = left.Intersect(s.scope(after))
		}
		if text != "" || (!left.IsEmpty() || root) && !s.awaitSlot(&r) {
			if applied {
				return errPartial + cmp.Or(text, "a slot is moving, or no member of its group answers")
			}
			return cmp.Or(text, errSlotMoving)
		}
	}
	return ""
}

// stayedIn returns slots that have been in a group all the time between two maps. after is nil if the group was dropped.
func stayedIn(before, after *clustermap.Group) slots.Set {
	if after == nil || after.LastAttempt != before.LastAttempt && after.TakenAt != before.TakenAt { // they may have left and come back
		return slots.Set{}
	}
	return before.Slots.Intersect(after.Slots)
}
