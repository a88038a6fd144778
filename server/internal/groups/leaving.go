package groups

import (
	"slices"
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
