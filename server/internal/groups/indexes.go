package groups

import (
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// An IndexBuilder proposes the steps in which search indexes get the existing keys. A step needs memory, so it is admitted like a write. The
// progress is replicated, and it does no harm if a step is lost or repeated.
type IndexBuilder struct {
	copy    *Copy
	running atomic.Bool
	paused  time.Time // when memory was last short; only run uses it
}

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
	for b.due() && b.hasRoom() && b.copy.TryItem(fsm.BuildIndexes()) {
	}
}

// hasRoom evicts keys if the policy allows it, and reports whether the group may grow. It logs the beginning of a pause.
func (b *IndexBuilder) hasRoom() bool {
	g := b.copy
	if !g.OverMemory() || g.MakeRoom(g.Ctx) {
		return true
	}
	if time.Since(b.paused) >= calmAfter {
		g.node.Log.Warn("building a search index has paused for lack of memory. Allow more memory, delete data, or drop the index without DD",
			"group", g.Number)
	}
	b.paused = time.Now()
	return false
}
