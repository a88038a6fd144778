package groups

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/output"
)

// An IndexBuilder proposes the steps in which search indexes get the existing keys. A step needs memory, so it is admitted like a write. The
// progress is replicated, and it does no harm if a step is lost or repeated.
type IndexBuilder struct {
	copy    *Copy
	running atomic.Bool
	paused  time.Time // when memory was last short; only run uses it
	retryAt time.Time // no step begins before it; only run uses it
}

// stalledFor is the pause after a step that had no room for a key. Finding that out again holds up the whole group.
const stalledFor = 5 * time.Second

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

// step proposes one step, and reports whether the next may follow at once.
func (b *IndexBuilder) step() bool {
	g := b.copy
	ctx, cancel := context.WithTimeout(g.node.Grace, g.node.Settings.RequestTimeout())
	defer cancel()
	answer := g.submit(ctx, [][]byte{fsm.BuildIndexes()})
	if output.ErrorText(answer.Replies) != "" {
		b.retryAt = time.Now().Add(stalledFor)
		b.notePause()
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
	b.notePause()
	return false
}

// notePause logs the beginning of a pause.
func (b *IndexBuilder) notePause() {
	g := b.copy
	if time.Since(b.paused) >= calmAfter {
		g.node.Log.Warn("building a search index has paused for lack of memory. Allow more memory, delete data, or drop the index without DD",
			"group", g.Number)
	}
	b.paused = time.Now()
}
