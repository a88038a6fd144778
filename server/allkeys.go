package server

import (
	"cmp"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// A read of all keys, such as DBSIZE, goes to several groups. The cluster map cannot tell which slots their replies cover: a source stops
// counting keys at GIVE, the target begins at TAKE, and the map changes later still. So each group says which slots it has owned while it
// made its reply. The node asks again until the replies cover each slot once.

// seesOneShard reports whether commands on all keys cover only this node's shard, as in Redis Cluster.
func (s *session) seesOneShard() bool { return s.clustered }

// scriptSeesShard reports whether a command runs a script whose commands on all keys may cover only its group. A member does not know
// the mode of a relayed client.
func (s *session) scriptSeesShard(e *commands.Info) bool {
	return s.seesOneShard() && e.Spec.Script != 0 && s.usesMap()
}

// scope returns the slots that commands on all keys cover. In cluster mode these are the slots of the groups that this node leads, and
// those of LeaderlessSlots. If it leads none, they are those of the master that clients see it replicate.
func (s *session) scope(m *clustermap.Map) (scope slots.Set) {
	if !s.seesOneShard() {
		return slots.All()
	}
	if scope = s.srv.leaders.LedSlots(m); !scope.IsEmpty() {
		return scope.Union(s.srv.leaders.LeaderlessSlots(m))
	}
	for _, shard := range s.srv.leaders.Topology().Groups {
		if _, member := shard.Node(s.srv.node.ID); member {
			for _, r := range shard.Slots {
				scope = scope.Union(slots.Range(r.First, r.Last))
			}
		}
	}
	return scope
}

// A groupReply is the reply of one group to a read of all keys.
type groupReply struct {
	slots slots.Set // those that the reply covers, and no earlier one. It is not empty
	reply []byte
}

// collectRead is collectReplies for a read of the machine.
func (s *session) collectRead(e *commands.Info, args [][]byte, whole bool) ([]groupReply, string) {
	return s.collectReplies(e, args, whole, func() []byte { return s.readHere(e, args) })
}

// collectAtMaster collects a read whose replies a client adds up over all masters, such as DBSIZE. A former master refuses it, or the
// client would count keys twice.
func (s *session) collectAtMaster(e *commands.Info, args [][]byte, whole bool) ([]groupReply, string) {
	if s.isFormerMaster(false) {
		return nil, errs.NoMaster
	}
	found, text := s.collectRead(e, args, whole)
	if text == "" && s.isFormerMaster(false) { // the node has lost its groups meanwhile
		return nil, errs.NoMaster
	}
	return found, text
}

// readHere executes a read in the group of the session, and returns the reply.
func (s *session) readHere(e *commands.Info, args [][]byte) []byte {
	c := &routedCommand{Info: e, args: args}
	s.readAll(&groupBatch{commands: []*routedCommand{c}})
	return c.reply
}

// collectReplies returns replies that cover the scope, or an error text. ask returns the reply of the session's group. For a group of
// which this node has no copy, a member runs the command, and answers with withOwnership.
//
// whole is for replies that cannot be divided by slots, such as a count. With it, collectReplies starts again unless one round of replies
// covers each slot exactly once.
func (s *session) collectReplies(e *commands.Info, args [][]byte, whole bool, ask func() []byte) (found []groupReply, text string) {
	var covered slots.Set
	for r := (rerouting{}); ; {
		scope, ok := s.settledScope()
		if !ok {
			return nil, errs.SlotMoving
		}
		m, overlap := r.route(s.srv), false
		for _, answer := range s.askGroups(m, scope.Minus(covered), e, args, ask) {
			if output.IsRefusal(answer) {
				continue
			}
			f, text := parseGroupReply(answer)
			if text != "" {
				return nil, text
			}
			overlap = overlap || !f.slots.Intersect(covered).IsEmpty()
			if f.slots = f.slots.Minus(covered); !f.slots.IsEmpty() {
				found, covered = append(found, f), covered.Union(f.slots)
			}
		}
		if scope.Minus(covered).IsEmpty() && !(whole && overlap) {
			return found, ""
		}
		if whole {
			found, covered = nil, slots.Set{}
		}
		if !s.awaitSlot(&r) {
			return nil, errs.SlotMoving
		}
	}
}

// askGroups returns the answers of the groups that have some of the slots.
func (s *session) askGroups(m *clustermap.Map, wanted slots.Set, e *commands.Info, args [][]byte, ask func() []byte) (answers [][]byte) {
	var cmds []routedCommand
	for i := range m.Groups {
		if some := m.Groups[i].Slots.Intersect(wanted); !some.IsEmpty() {
			slot, _ := some.Next(0)
			cmds = append(cmds, routedCommand{Info: e, args: args, slot: slot})
		}
	}
	batches := s.splitByGroup(m, cmds)
	enterGroups(batches)
	defer exitGroups(batches)
	for _, b := range batches {
		if b.local == nil {
			b.relayed = s.relay(b.number, b.commands)
		}
	}
	for _, b := range batches {
		if b.local == nil {
			answers = append(answers, b.relayed.next())
			b.relayed.close()
		} else {
			s.in(b.local, func() { answers = append(answers, s.withOwnership(ask)) })
		}
	}
	return answers
}

// withOwnership returns an array of the slots that the session's group owns, as text, and the reply of ask. It returns output.SlotRefusal
// if the slots have changed meanwhile, or may have.
func (s *session) withOwnership(ask func() []byte) []byte {
	before := s.group.Machine.Ownership()
	reply := ask()
	after := s.group.Machine.Ownership()
	if before.Owned != after.Owned || before.LastAttempt != after.LastAttempt ||
		(before.Stage == ownership.None) != (after.Stage == ownership.None) { // the slots may have been given, and taken back
		return []byte(output.SlotRefusal)
	}
	out := output.New(2, nil)
	out.Array(2)
	out.Text(after.Owned.String())
	return append(out.Buf, reply...)
}

// parseGroupReply reads a result of withOwnership. It returns an error text if the answer or the reply in it is an error.
func parseGroupReply(answer []byte) (f groupReply, text string) {
	elements := output.ElementsOf(answer)
	if len(elements) != 2 {
		return f, cmp.Or(output.ErrorIn(answer), errs.Uncertain)
	}
	owned, _ := output.BulkIn(elements[0])
	if err := f.slots.UnmarshalText(owned); err != nil {
		return f, errs.Uncertain
	}
	f.reply = elements[1]
	return f, output.ErrorIn(f.reply)
}

// answerWithOwnership executes a read with commandRules.readsAllKeys for another node.
func (s *session) answerWithOwnership(e *commands.Info, args [][]byte) {
	s.flushPending()
	answer := func() []byte { return s.withOwnership(func() []byte { return s.readHere(e, args) }) }
	if !s.answerRead(&routedCommand{Info: e, args: args}, answer) {
		s.out.RefuseSlot()
	}
}

// runAtSlot runs the present command, which has a handler on the session and only reads, in the group that has a slot of the session's
// database. It returns the reply. In that group it first calls await, which returns an error text or "", and then answer. If this node has
// no copy of the group, a member runs args instead.
func (s *session) runAtSlot(slot int, args [][]byte, await func() string, answer func(out *output.Buffer)) []byte {
	if s.db != 0 {
		slot = command.NoSlot
	}
	here := func() []byte {
		out := s.newOutput(nil)
		owns := func() bool { return slot < 0 || s.group.Owns(slot) }
		if text := await(); text != "" {
			out.Error(text)
		} else if !owns() {
			out.RefuseSlot()
		} else if answer(out); !owns() {
			return []byte(output.SlotRefusal)
		}
		s.out.Overflowed = s.out.Overflowed || out.Overflowed
		return out.Buf
	}
	if s.pinned {
		return here()
	}
	for r := (rerouting{}); ; {
		var reply []byte
		number := s.srv.groups.GroupOf(r.route(s.srv), slot)
		if g := s.srv.groups.Hosted(number).Enter(); g != nil {
			s.in(g, func() { reply = here() })
			g.Exit()
		} else {
			relayed := s.relay(number, []*routedCommand{{Info: s.command.Load(), args: args, slot: slot, group: number}})
			reply = relayed.next()
			relayed.close()
		}
		if !output.IsRefusal(reply) || !s.awaitSlot(&r) {
			return reply
		}
	}
}

// passOn writes a result of runAtSlot or withOwnership. A pinned session leaves a refusal to the client's node.
func (s *session) passOn(reply []byte) {
	if s.pinned && output.IsRefusal(reply) {
		s.out.RefuseSlot()
		return
	}
	s.writeReply(reply)
}
