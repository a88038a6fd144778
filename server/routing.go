package server

import (
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file finds the group of a command in a spread cluster: key → slot → group, by the cluster map.
//
// The map may be out of date, and a slot may be moving. Then the machine of the group refuses the command, which has had no effect
// (output.SlotRefusal). The session waits for a newer map, and repeats the command. It keeps the order of the commands of each slot.
//
// A session of a cluster that is not spread runs everything in group 0. It comes here only if that has refused a command, because the
// cluster was spread a moment ago.

// usesMap reports whether the session must look for the group of each command.
func (s *session) usesMap() bool { return s.srv.node.ClusterMap().IsSpread() && !s.pinned }

// databaseOf returns the database that a command runs in, if the client has selected db. Shard channels belong to no database, so in a
// spread cluster they go with the slots of database 0.
func (s *session) databaseOf(e *commands.Info, db int) int {
	if db != 0 && e.Spec.Is(command.PubSub) && s.usesMap() {
		return 0
	}
	return db
}

// slotOf returns the slot by which a command in a database is routed, or command.NoSlot or command.SeveralSlots. Only database 0 is
// divided into slots.
func (s *session) slotOf(e *commands.Info, db int, args [][]byte) int {
	if s.databaseOf(e, db) != 0 {
		return command.NoSlot
	}
	return guardedSlot(e.Spec, args)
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
func (s *session) spreadHandler(e *commands.Info, slot int) handler {
	switch {
	case slot >= 0:
		return nil
	case s.srv.rules[e.Index].spread != nil && (s.db == 0 || e.Spec.Is(command.WholeDatabase)):
		return s.srv.rules[e.Index].spread
	case slot == command.SeveralSlots:
		return refuseWith(errs.CrossSlot)
	}
	return nil
}

// scriptGroup returns the number of the group for a command of runRouted. As in Redis Cluster, a script without keys may use the
// keys of the master to which it was sent.
func (s *session) scriptGroup(m *clustermap.Map, slot int) int {
	if slot == command.NoSlot && s.clustered {
		for _, g := range s.srv.groups.HostedGroups() {
			if mapped := m.Group(g.Number); mapped != nil && !mapped.Slots.IsEmpty() && g.Leads() {
				return g.Number
			}
		}
	}
	return s.srv.groups.GroupOf(m, slot)
}

// localGroup returns this node's copy of the group of a command with keys. It returns nil if there is none, or no single group.
func (s *session) localGroup(e *commands.Info, args [][]byte) *groups.Copy {
	if !s.usesMap() {
		return s.group
	}
	if slot := s.slotOf(e, s.db, args); slot >= 0 {
		return s.srv.groups.Serving(s.srv.groups.GroupOf(s.srv.node.ClusterMap(), slot))
	}
	return nil
}

// in calls f with g as the group of the session.
func (s *session) in(g *groups.Copy, f func()) {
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
	r.tried = s.node.ClusterMap()
	return r.tried
}

// awaitSlot waits until it makes sense to repeat commands that were refused. It returns false if they have been refused for
// request-timeout, or the session ends.
func (s *session) awaitSlot(r *rerouting) bool {
	now := time.Now()
	if r.refused == 0 {
		r.until = now.Add(s.srv.node.Settings.RequestTimeout())
	}
	r.refused++
	changed := s.srv.groups.MapChanged()
	if !now.Before(r.until) || s.srv.node.ClusterMap() != r.tried {
		return now.Before(r.until)
	}
	defer s.noteDelay(now)
	defer func() { s.waited += time.Since(now) }()
	defer s.deadline.End()
	return groups.AwaitRoute(s.deadline.Begin(r.until.Sub(now)), changed, r.refused-1)
}

// runRouted runs the handler of a command in the group of its keys, and repeats it while the group refuses it. It is for scripts, blocking
// commands, MIGRATE and large writes.
func (s *session) runRouted(e *commands.Info, args [][]byte, run handler) {
	if s.followsRefusal() {
		s.out.RefuseSlot()
		return
	}
	for r, last := (rerouting{}), core.RootGroup; ; {
		began := time.Now()
		if m := r.route(s.srv); !m.IsSpread() || s.pinned {
			run(s, args, s.out)
		} else {
			s.runByMap(m, e, args, run)
		}
		if !output.IsRefusal(s.out.Buf[min(s.mark, len(s.out.Buf)):]) || s.leavesRefusal() {
			return
		}
		s.out.Truncate(s.mark)
		s.out.Errors = 0
		if s.repeatWith != nil {
			args, s.repeatWith = s.repeatWith, nil
		}
		number := s.srv.groups.GroupOf(r.tried, s.slotOf(e, s.db, args))
		if number != last || time.Since(began) > s.srv.node.Settings.RequestTimeout()/2 { // this is another move, with its own time limit
			r.retries, last = retries{}, number
		}
		if !s.awaitSlot(&r) {
			s.out.Error(errs.SlotMoving)
			return
		}
		if text := s.redirectionAfterMove(e, args); text != "" {
			s.out.Error(text)
			return
		}
	}
}

// runByMap is one attempt of runRouted.
func (s *session) runByMap(m *clustermap.Map, e *commands.Info, args [][]byte, run handler) {
	slot := s.slotOf(e, s.db, args)
	if slot == command.SeveralSlots {
		s.out.Error(errs.CrossSlot)
		return
	}
	number := s.scriptGroup(m, slot)
	if g := s.srv.groups.Hosted(number).Enter(); g != nil {
		defer g.Exit()
		s.in(g, func() { run(s, args, s.out) })
		return
	}
	s.relayOne(number, e, args)
}
