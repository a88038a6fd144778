package server

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
)

// This file takes the sessions off this node's copy of a group that the node is to leave. After its removal the copy gets no entries. Reads
// there would be stale, writes would have no known outcome, and a blocked client could be given an element that it never gets.
// docs/internals/decisions/relays.md has the steps.

// copyUse says whether commands may begin in a copy, and counts those that run there.
type copyUse struct {
	closed  atomic.Bool
	running atomic.Int64
}

// enter begins a command in the group, which the caller ends with exit. It returns nil if the command has to be relayed instead, because g
// is nil or is being vacated.
func (g *group) enter() *group {
	if g == nil || g.number == rootGroup {
		return g
	}
	g.use.running.Add(1) // first, so that vacate sees the command, or the command sees closed
	if g.use.closed.Load() {
		g.exit()
		return nil
	}
	return g
}

// exit undoes enter. g is the result of that, and may be nil.
func (g *group) exit() {
	if g != nil && g.number != rootGroup {
		g.use.running.Add(-1)
	}
}

// serving is hosted, but it returns nil for a group that is being vacated.
func (l *groups) serving(number int) *group {
	if g := l.hosted(number); g != nil && !g.use.closed.Load() {
		return g
	}
	return nil
}

// enterGroups enters the group of each local batch. A batch whose group is being vacated is no longer local.
func enterGroups(batches []*groupBatch) {
	for _, b := range batches {
		b.local = b.local.enter()
	}
}

// exitGroups undoes enterGroups.
func exitGroups(batches []*groupBatch) {
	for _, b := range batches {
		b.local.exit()
	}
}

// vacate implements controller.Copy.Vacate. Commands that wait get a refusal, so that their sessions repeat them at a member. For a command
// such as BLPOP the refusal is an item of the log. So the command gets either an element or the refusal.
func (g *group) vacate() (done bool) {
	g.use.closed.Store(true)
	g.machine.RefuseTails()
	items := g.abandoned.items()
	for _, ss := range g.srv.sessions.all() {
		if b := ss.blocked.Load(); b != nil && b.group == g {
			items = append(items, fsm.Unblock(*b.origin, fsm.UnblockRefusal))
		}
	}
	if len(items) > 0 {
		g.srv.startTask(&g.dropping, func() {
			for some := range slices.Chunk(items, batchCommands) {
				if !g.proposeOnce(g.srv.settings.requestTimeout(), some...) {
					return
				}
			}
		})
	}
	return g.use.running.Load() == 0 && !g.machine.Waits(g.srv.nodeID, 0)
}

// resume implements controller.Copy.Resume.
func (g *group) resume() {
	g.use.closed.Store(false)
	g.source.reset()
}

// A messageSource decides whether subscribers get the messages of an entry from this node's copy of a data group, or through group 0. A
// node that leaves the group gets them both ways for a while. It changes over at the first entry that group 0 brings before the copy.
type messageSource struct {
	mu         sync.Mutex
	lastOwn    uint64 // the index of the last entry whose messages came from the copy
	passedFrom uint64 // the index of the first entry whose messages came through group 0; 0 if there is none
}

// takesOwn reports whether to deliver a message of the entry at index that the copy applies.
func (m *messageSource) takesOwn(index uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.passedFrom != 0 && index >= m.passedFrom {
		return false
	}
	m.lastOwn = max(m.lastOwn, index)
	return true
}

// takesPassed reports whether to deliver a message of the entry at index that comes through group 0, while the node leaves or has left.
func (m *messageSource) takesPassed(index uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.passedFrom == 0 && index > m.lastOwn {
		m.passedFrom = index
	}
	return m.passedFrom != 0 && index >= m.passedFrom
}

func (m *messageSource) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.passedFrom = 0
}

// takesPassed reports whether the subscribers of this node get a message that comes from a data group through group 0.
func (s *Server) takesPassed(p fsm.Publication) bool {
	own := s.hosted(p.From)
	if own == nil {
		former, _ := s.formerSources.Load(p.From)
		return former == nil || former.(*messageSource).takesPassed(p.Index)
	}
	mapped := s.clusterMap().Group(p.From)
	stays := mapped != nil && slices.Contains(mapped.Members, s.nodeID)
	return p.Index <= own.told.Load() || !stays && own.source.takesPassed(p.Index)
}
