package server

import (
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
)

// This file finds the group of a command in a spread cluster: key → slot → group, by the cluster map.
//
// The map may be out of date, and a slot may be moving. Then the machine of the group refuses the command, which has had no effect
// (slotRefusal). The session waits for a newer map, and repeats the command. It keeps the order of the commands of each slot.
//
// A session of a cluster that is not spread runs everything in group 0. It comes here only if that has refused a command, because the
// cluster was spread a moment ago.

// errSlotMoving is the error for a command that has been refused for request-timeout.
const errSlotMoving = "TRYAGAIN The slot is moving, or no member of its group answers; the command was not executed"

// usesMap reports whether the session must look for the group of each command.
func (s *session) usesMap() bool { return s.srv.clusterMap().IsSpread() && !s.pinned }

// replicaWrites returns what a node does with a write for a group that it does not lead. In a spread cluster it forwards the write,
// whatever the parameter says, because no node leads all groups.
func (s *Server) replicaWrites() int32 {
	if s.clusterMap().IsSpread() {
		return writesForward
	}
	return s.settings.replicaWrites.Load()
}

// databaseOf returns the database that a command runs in, if the client has selected db. Shard channels belong to no database, so in a
// spread cluster they go with the slots of database 0.
func (s *session) databaseOf(e *commandInfo, db int) int {
	if db != 0 && e.spec.Is(command.PubSub) && s.usesMap() {
		return 0
	}
	return db
}

// slotOf returns the slot by which a command in a database is routed, or command.NoSlot or command.SeveralSlots. Only database 0 is
// divided into slots.
func (s *session) slotOf(e *commandInfo, db int, args [][]byte) int {
	if s.databaseOf(e, db) != 0 {
		return command.NoSlot
	}
	return guardedSlot(e.spec, args)
}

// guardedSlot is command.Spec.SlotOf, but also counts the keys of invalid arguments, such as the destination of ZUNIONSTORE with too few
// sources. A machine checks these keys too, so only their group answers with the error. Any other one refuses the command.
func guardedSlot(spec *command.Spec, args [][]byte) int {
	slot := spec.SlotOf(args)
	if slot == command.NoSlot {
		spec.EachKey(args, func(key []byte, _ bool) { slot = command.CommonSlot(slot, int(command.Slot(key))) })
	}
	return slot
}

// spreadHandler returns the handler that runs a read or a write instead of a single group, or nil. slot is the result of slotOf.
func (s *session) spreadHandler(e *commandInfo, slot int) handler {
	switch {
	case slot >= 0:
		return nil
	case e.spread != nil && (s.db == 0 || e.spec.Is(command.WholeDatabase)):
		return e.spread
	case slot == command.SeveralSlots:
		return refuseWith(errCrossSlot)
	}
	return nil
}

// groupOf returns the number of the group that has a slot, and 0 for command.NoSlot. It makes reads of this node's copy wait until that has
// the slot's keys: the copy may still have keys from before the slot moved away and back.
func (s *Server) groupOf(m *clustermap.Map, slot int) int {
	if slot < 0 {
		return rootGroup
	}
	owner := m.Owner(slot)
	if g := s.hosted(owner.Number); g != nil && g.takenAt.Load() < owner.TakenAt {
		g.acknowledged.add(owner.TakenAt)
		g.takenAt.Store(owner.TakenAt)
	}
	return owner.Number
}

// scriptGroup returns the number of the group for a command of runRouted. As in Redis Cluster, a script without keys may use the
// keys of the master to which it was sent.
func (s *session) scriptGroup(m *clustermap.Map, slot int) int {
	if slot == command.NoSlot && s.clustered {
		for _, g := range s.srv.hostedGroups() {
			if mapped := m.Group(g.number); mapped != nil && !mapped.Slots.IsEmpty() && g.leads() {
				return g.number
			}
		}
	}
	return s.srv.groupOf(m, slot)
}

// localGroup returns this node's copy of the group of a command with keys. It returns nil if there is none, or no single group.
func (s *session) localGroup(e *commandInfo, args [][]byte) *group {
	if !s.usesMap() {
		return s.group
	}
	if slot := s.slotOf(e, s.db, args); slot >= 0 {
		return s.srv.serving(s.srv.groupOf(s.srv.clusterMap(), slot))
	}
	return nil
}

// in calls f with g as the group of the session.
func (s *session) in(g *group, f func()) {
	before := s.group
	s.group = g
	f()
	s.group = before
}

// A rerouting is the repetition of commands that were refused. The zero value is that of commands that have not been tried yet.
type rerouting struct {
	retries
	tried *clustermap.Map // by which the last attempt was routed
}

// route returns the map for the next attempt.
func (r *rerouting) route(s *Server) *clustermap.Map {
	r.tried = s.clusterMap()
	return r.tried
}

// awaitSlot waits until it makes sense to repeat commands that were refused. It returns false if they have been refused for
// request-timeout, or the session ends.
func (s *session) awaitSlot(r *rerouting) bool {
	now := time.Now()
	if r.refused == 0 {
		r.until = now.Add(s.srv.settings.requestTimeout())
	}
	r.refused++
	changed := s.srv.mapChanged()
	if !now.Before(r.until) || s.srv.clusterMap() != r.tried {
		return now.Before(r.until)
	}
	defer s.noteDelay(now)
	defer func() { s.waited += time.Since(now) }()
	defer s.deadline.End()
	return awaitRoute(s.deadline.Begin(r.until.Sub(now)), changed, r.refused-1)
}

// runRouted runs the handler of a command in the group of its keys, and repeats it while the group refuses it. It is for scripts, blocking
// commands, MIGRATE and large writes.
func (s *session) runRouted(e *commandInfo, args [][]byte) {
	if s.followsRefusal() {
		s.out.RefuseSlot()
		return
	}
	for r, last := (rerouting{}), rootGroup; ; {
		began := time.Now()
		if m := r.route(s.srv); !m.IsSpread() || s.pinned {
			e.run(s, args, s.out)
		} else {
			s.runByMap(m, e, args)
		}
		if !isRefusal(s.out.Buf[min(s.mark, len(s.out.Buf)):]) || s.leavesRefusal() {
			return
		}
		s.out.truncate(s.mark)
		s.out.errors = 0
		if s.repeatWith != nil {
			args, s.repeatWith = s.repeatWith, nil
		}
		number := s.srv.groupOf(r.tried, s.slotOf(e, s.db, args))
		if number != last || time.Since(began) > s.srv.settings.requestTimeout()/2 { // this is another move, with its own time limit
			r.retries, last = retries{}, number
		}
		if !s.awaitSlot(&r) {
			s.out.Error(errSlotMoving)
			return
		}
		if text := s.redirectionAfterMove(e, args); text != "" {
			s.out.Error(text)
			return
		}
	}
}

// runByMap is one attempt of runRouted.
func (s *session) runByMap(m *clustermap.Map, e *commandInfo, args [][]byte) {
	slot := s.slotOf(e, s.db, args)
	if slot == command.SeveralSlots {
		s.out.Error(errCrossSlot)
		return
	}
	number := s.scriptGroup(m, slot)
	if g := s.srv.hosted(number).enter(); g != nil {
		defer g.exit()
		s.in(g, func() { e.run(s, args, s.out) })
		return
	}
	s.relayOne(number, e, args)
}
