package groups

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/output"
)

// An IndexBuilder proposes the steps that add the existing keys to search indexes. A step needs memory, so it is admitted like a write. The
// progress is replicated, and it does no harm if a step is lost or repeated.
type IndexBuilder struct {
	copy    *Copy
	running atomic.Bool

	// Only run uses the following fields.
	paused    map[string]time.Time // when each reason last held up a build
	stalls    []string             // the errors of recent steps; the indexes that they name are skipped
	stalledAt time.Time            // when the last of these errors arrived
	retryAt   time.Time            // no step starts before this time
}

const (
	stalledFor = 5 * time.Second // how long an index is skipped after a key did not fit; each attempt holds up the whole group
	idleFor    = time.Second     // the pause when no index can advance
)

// Check starts the steps if this node leads, and an index is incomplete. The server's tick calls it.
func (b *IndexBuilder) Check() {
	if b.due() {
		b.copy.node.StartTask(&b.running, b.run)
	}
}

func (b *IndexBuilder) due() bool {
	g := b.copy
	return g.Machine.BuildsIndexes() && g.Leads() && g.Ctx.Err() == nil
}

func (b *IndexBuilder) run() {
	for more := !time.Now().Before(b.retryAt); more && b.due() && b.hasRoom(); {
		more = b.step()
	}
}

// step proposes one step, and reports whether the next may follow immediately.
func (b *IndexBuilder) step() bool {
	g := b.copy
	ctx, cancel := context.WithTimeout(g.node.Grace, g.node.Settings.RequestTimeout())
	defer cancel()
	if time.Since(b.stalledAt) >= stalledFor {
		b.stalls = nil
	}
	answer := g.submit(ctx, [][]byte{fsm.BuildOtherIndexes(b.stalls)})
	problem := output.ErrorText(answer.Replies)
	switch {
	case problem != "" && !slices.Contains(b.stalls, problem):
		b.stalls = append(b.stalls, problem)
		b.stalledAt = time.Now()
		b.notePause(problem)
		return false
	case len(b.stalls) > 0 && string(answer.Replies) != "+OK\r\n":
		b.retryAt = time.Now().Add(idleFor)
		return false
	}
	return answer.Outcome == forward.Applied
}

// hasRoom evicts keys if the policy allows it, and reports whether the group may grow.
func (b *IndexBuilder) hasRoom() bool {
	g := b.copy
	if !g.OverMemory() || g.MakeRoom(g.Ctx) {
		return true
	}
	b.notePause("memory is full")
	return false
}

// notePause logs the start of a pause. It logs the same reason again only if that reason has not occurred for calmAfter.
func (b *IndexBuilder) notePause(reason string) {
	g := b.copy
	if b.paused == nil {
		b.paused = map[string]time.Time{}
	}
	maps.DeleteFunc(b.paused, func(_ string, at time.Time) bool { return time.Since(at) >= calmAfter })
	if b.paused[reason].IsZero() {
		g.node.Log.Warn("building a search index has paused for lack of memory. Allow more memory, delete data, or drop the index without DD",
			"group", g.Number, "reason", reason)
	}
	b.paused[reason] = time.Now()
}
