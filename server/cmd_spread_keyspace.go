package server

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file has the commands on all keys of database 0 in a spread cluster. They cover the scope of the session (allkeys.go).

func spreadSize(e *commands.Info) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		found, text := s.collectAtMaster(e, args, true)
		if text != "" {
			s.out.Error(text)
			return
		}
		var sum int64
		for i := range found {
			sum += output.IntegerIn(found[i].reply)
		}
		s.out.Int(sum)
	}
}

func spreadKeys(e *commands.Info) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		found, text := s.collectAtMaster(e, args, false)
		if text != "" {
			s.out.Error(text)
			return
		}
		var keys [][]byte
		for i := range found {
			for _, element := range output.ElementsOf(found[i].reply) {
				if key, _ := output.BulkIn(element); found[i].slots.Has(int(command.Slot(key))) {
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
func spreadRandomKey(e *commands.Info) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		found, text := s.collectRead(e, args, false)
		if text != "" {
			s.out.Error(text)
			return
		}
		var chosen []byte
		total := 0
		for i := range found {
			if key, ok := output.BulkIn(found[i].reply); ok {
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
//
// A former master scans all slots, so that a client with an old list of masters misses no key. The client gets some keys twice, which
// SCAN allows.
func spreadScan(e *commands.Info) handler {
	return func(s *session, args [][]byte, _ reply.Sink) {
		scope, ok := s.settledScope()
		if !ok {
			s.out.Error(errs.SlotMoving)
			return
		} else if s.isFormerMaster(false) {
			scope = slots.All()
		}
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
		page := []routedCommand{{Info: e, args: slices.Clone(args)}} // without a slot, group 0 checks the arguments
		page[0].args[1], page[0].slot = skip(args[1])
		s.runEach(page)
		elements := output.ElementsOf(page[0].reply)
		if len(elements) != 2 {
			s.writeReply(page[0].reply)
			return
		}
		next, _ := output.BulkIn(elements[0])
		if _, slot := skip(next); slot == command.NoSlot {
			next = []byte("0")
		}
		s.out.Array(2)
		s.out.Bulk(next)
		s.out.WriteRaw(elements[1])
	}
}

// spreadFlush returns the handler of FLUSHDB, or with all that of FLUSHALL.
func spreadFlush(e *commands.Info, all bool) handler {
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

// flushGroups flushes the slots of the scope, and with root the other databases too. It returns an error text, or "".
//
// Slots may move between groups that are flushed and groups that are not. Each slot must be flushed exactly once: a second flush would
// delete what a client has written after it saw the first. So each group is told which slots to flush, no slot is named to two groups at a
// time, and a group answers with the slots that it has flushed. The others are named again, to the groups of a later map.
func (s *session) flushGroups(e *commands.Info, args [][]byte, root bool) string {
	left, ok := s.settledScope()
	if !ok {
		return errs.SlotMoving
	} else if s.isFormerMaster(true) {
		return errs.NoMaster
	}
	rootName, applied := args[0], false
	for r := (rerouting{}); ; {
		m, before := r.route(s.srv), left
		var parts []routedCommand
		for i := range m.Groups {
			g := &m.Groups[i]
			if wanted := g.Slots.Intersect(left); g.Number == core.RootGroup && (root || !wanted.IsEmpty()) {
				parts = append(parts, s.flushPart(e, slices.Concat([][]byte{rootName}, args[1:]), g.Number, wanted))
			} else if !wanted.IsEmpty() {
				parts = append(parts, s.flushPart(e, args, g.Number, wanted))
			}
		}
		s.runEach(parts)
		parts = slices.DeleteFunc(parts, func(c routedCommand) bool { return output.IsRefusal(c.reply) })
		if text := errorOfParts(parts, applied); text != "" {
			return text
		}
		for _, c := range parts {
			text, _ := output.BulkIn(c.reply)
			flushed, _ := slots.Parse(string(text))
			if left, applied = left.Minus(flushed), true; c.group == core.RootGroup {
				root, rootName = false, []byte("FLUSHDB") // the other databases are done
			}
		}
		if !left.IsEmpty() {
			scope, ok := s.settledScope()
			if !ok || s.isFormerMaster(true) {
				return errs.Partial + "this node is no longer the master of all its slots"
			}
			left = left.Intersect(scope)
		}
		switch {
		case left.IsEmpty() && !root:
			return ""
		case left != before:
			r.retries = retries{}
		case s.awaitSlot(&r):
		case applied:
			return errs.Partial + "a slot is moving, or no member of its group answers"
		default:
			return errs.SlotMoving
		}
	}
}

// flushPart returns the command that flushes slots in a group. They are its last argument; see logitem.Header.Partial.
func (s *session) flushPart(e *commands.Info, args [][]byte, group int, wanted slots.Set) routedCommand {
	args = append(slices.Clip(args), []byte(wanted.String()))
	item := logitem.Header{Author: s.author(false), Partial: true}.Append(nil, args)
	return routedCommand{Info: e, args: args, slot: command.NoSlot, group: group, item: item}
}
