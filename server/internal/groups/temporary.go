package groups

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/output"
)

// An IndexExpirer proposes the items that keep temporary search indexes alive while they are used, and that delete them afterwards.
// fsm/internal/types/search/temporary.go explains the steps. It does no harm if an item is lost, late or repeated.
type IndexExpirer struct {
	copy    *Copy
	running atomic.Bool

	// Only run uses the following fields.
	uses       []byte          // a report that group 0 has not applied yet, or nil
	reportedAt time.Time       // when the last report was proposed
	cutoff     int64           // a time of the log at which a deadline had passed, in ms since the epoch; 0 if none has
	cutoffAt   time.Time       // when cutoff was set
	leadership <-chan struct{} // closed if the leader has changed since then
}

const (
	// reportEvery limits how often a node tells group 0 about uses.
	reportEvery = 500 * time.Millisecond
	// expiryDelay is how long the leader of group 0 waits for reports after a deadline. It restarts when the leader changes.
	expiryDelay = 2 * time.Second
)

// Check starts the work if there are temporary indexes. The server's tick calls it.
func (e *IndexExpirer) Check() {
	started := e.copy.node.Cluster() != nil // a node may load a file with indexes before it has a cluster
	if started && e.copy.Machine.TemporaryIndexes().Exist() {
		e.copy.node.StartTask(&e.running, e.run)
	}
}

func (e *IndexExpirer) run() {
	g := e.copy
	e.reportUses()
	if !g.Leads() {
		e.cutoff = 0
		return
	}
	deadline, sweeping := g.Machine.TemporaryIndexes().NextExpiry()
	cutoff := e.ripeCutoff(deadline)
	for more := sweeping || cutoff != 0; more && g.Ctx.Err() == nil; {
		more = e.step(cutoff)
	}
}

func (e *IndexExpirer) reportUses() {
	g := e.copy
	if time.Since(e.reportedAt) < reportEvery {
		return
	}
	e.reportedAt = time.Now()
	if e.uses != nil && !g.set.Root.TryItem(e.uses) {
		return
	}
	e.uses = g.Machine.TemporaryIndexes().TakeUses()
	if e.uses != nil && g.set.Root.TryItem(e.uses) {
		e.uses = nil
	}
}

// ripeCutoff returns a time up to which indexes may expire, or 0 if none may yet. deadline is the earliest deadline, or 0.
func (e *IndexExpirer) ripeCutoff(deadline int64) (cutoff int64) {
	g := e.copy
	select {
	case <-e.leadership:
		e.cutoff = 0
	default:
	}
	now := g.Machine.Clock() + g.clockLag()
	switch {
	case deadline == 0 || deadline > now:
		e.cutoff = 0
	case deadline > e.cutoff:
		e.cutoff = now
		e.cutoffAt = time.Now()
		e.leadership = g.NextLeaderChange()
	case time.Since(e.cutoffAt) >= expiryDelay:
		return e.cutoff
	}
	return 0
}

// step proposes one step, and reports whether the next should follow immediately.
func (e *IndexExpirer) step(cutoff int64) bool {
	g := e.copy
	ctx, cancel := context.WithTimeout(g.node.Grace, g.node.Settings.RequestTimeout())
	defer cancel()
	answer := g.submit(ctx, [][]byte{fsm.ExpireIndexes(cutoff)}).Replies
	if forRoot, ok := output.BulkIn(answer); ok {
		g.set.Root.TryItem(forRoot)
		return false
	}
	deletedKeys := len(answer) > 0 && answer[0] == ':' && string(answer) != ":0\r\n"
	return deletedKeys
}
