package groups

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
)

// This file moves sessions off this node's copy of a group that the node is about to leave. Once the node has been removed, the copy gets
// no more entries. Reads there would be stale, writes would have no known outcome, and a blocked client could be assigned an element that
// it never receives. docs/internals/decisions/relays.md lists the steps.

// copyUse says whether commands may begin in a copy, and counts those that run there.
type copyUse struct {
	Closed  atomic.Bool
	running atomic.Int64
}

// Enter begins a command in the group, which the caller ends with Exit. It returns nil if the command has to be relayed instead, because g
// is nil or is being vacated.
func (g *Copy) Enter() *Copy {
	if g == nil || g.Number == core.RootGroup {
		return g
	}
	g.Use.running.Add(1) // count first, so that either vacate sees the command, or the command sees Closed
	if g.Use.Closed.Load() {
		g.Exit()
		return nil
	}
	return g
}

// Exit undoes Enter. g is the result of Enter, and may be nil.
func (g *Copy) Exit() {
	if g != nil && g.Number != core.RootGroup {
		g.Use.running.Add(-1)
	}
}

// Serving is like Hosted, but returns nil for a group that is being vacated.
func (s *Set) Serving(number int) *Copy {
	if g := s.Hosted(number); g != nil && !g.Use.Closed.Load() {
		return g
	}
	return nil
}

// vacate closes the copy to new commands, and reports whether all its commands have ended. It is used as controller.Copy.Vacate. Waiting
// commands are refused, so that their sessions retry them on a member of the group. For a command such as BLPOP the refusal is a log item,
// so the command gets either an element or the refusal.
func (g *Copy) vacate() (done bool) {
	g.Use.Closed.Store(true)
	g.Machine.RefuseTails()
	items := g.waiters.abandoned.items()
	for _, b := range g.waiters.blocked.all() {
		items = append(items, fsm.Unblock(*b.Origin, fsm.UnblockRefusal))
	}
	if len(items) > 0 {
		g.node.StartTask(&g.Dropping, func() {
			for some := range slices.Chunk(items, core.BatchCommands) {
				if !g.TryItems(g.node.Settings.RequestTimeout(), some...) {
					return
				}
			}
		})
	}
	return g.Use.running.Load() == 0 && !g.Machine.Waits(g.node.ID, 0)
}

// resume undoes vacate. It is used as controller.Copy.Resume.
func (g *Copy) resume() {
	g.Use.Closed.Store(false)
	g.source.reset()
}

// A messageSource decides whether subscribers get the messages of an entry from this node's copy of a data group, or through group 0. A
// node that leaves the group gets them both ways for a while. It switches at the first entry that group 0 delivers before the copy does.
type messageSource struct {
	mu         sync.Mutex
	lastOwn    uint64 // the index of the last entry whose messages came from the copy
	passedFrom uint64 // the index of the first entry whose messages came through group 0; 0 if there is none
}

// takesOwn reports whether to deliver a message that the copy itself produces while applying the entry at index.
func (m *messageSource) takesOwn(index uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.passedFrom != 0 && index >= m.passedFrom {
		return false
	}
	m.lastOwn = max(m.lastOwn, index)
	return true
}

// takesPassed reports whether to deliver a message of the entry at index that comes through group 0, while the node is leaving the group or
// after it has left.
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

// takesPassed reports whether the subscribers of this node get a message that comes from a data group through group 0. A node that stays in
// the group accepts only the messages that its own copy skipped, which are those up to groupMessages.told.
func (s *Set) takesPassed(p fsm.Publication) bool {
	hosted := s.Hosted(p.From)
	if hosted == nil {
		former, _ := s.formerSources.Load(p.From)
		return former == nil || former.(*messageSource).takesPassed(p.Index)
	}
	mapped := s.node.ClusterMap().Group(p.From)
	stays := mapped != nil && slices.Contains(mapped.Members, s.node.ID)
	return p.Index <= hosted.told.Load() || (!stays && hosted.source.takesPassed(p.Index))
}
