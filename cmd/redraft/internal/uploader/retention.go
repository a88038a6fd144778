package uploader

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
)

const (
	// pruneInterval is how often a coordinator deletes what has expired. Each time it lists the whole branch.
	pruneInterval = 6 * time.Hour
	// pruneRetry is how long it waits after a failure. The pause doubles with each further failure.
	pruneRetry = time.Minute
	// unfinishedAge is how old a multipart upload must be to count as the remains of a crash.
	unfinishedAge = 24 * time.Hour
)

// retention is the state of a coordinator's pruning, which runs beside the rounds.
type retention struct {
	// Only the coordinator uses these:
	began time.Time     // when the last run began
	pause time.Duration // how long to wait if that run fails

	running atomic.Bool
	failure atomic.Pointer[error] // the outcome of the last run; nil before the first has ended
}

func (r *retention) err() error {
	if failure := r.failure.Load(); failure != nil {
		return *failure
	}
	return nil
}

// pruneIfDue starts deleting the expired objects of the cluster's own branch. No other branch is ever touched.
//
// The window is measured back from the checkpoint, so nothing expires while the uploads fail. The store's clock has to agree, so a cluster
// whose clocks jump ahead does not delete its history.
func (c *coordinator) pruneIfDue(h *held) {
	r := &c.retention
	interval := pruneInterval
	hasFailed := r.err() != nil
	if hasFailed {
		interval = r.pause
	}
	if h.Checkpoint.Time == 0 || time.Since(r.began) < interval || r.running.Load() {
		return
	}
	r.began = time.Now()
	r.pause = pruneRetry
	if hasFailed {
		r.pause = min(2*interval, pruneInterval)
	}
	r.running.Store(true)
	lease := h.Lease
	c.spawn(func() {
		defer r.running.Store(false)
		err := c.prune(c.ctx, &lease)
		if err != nil {
			err = fmt.Errorf("deleting expired objects: %w", err)
		}
		r.failure.Store(&err)
	})
}

func (u *Uploader) prune(ctx context.Context, l *bucket.Lease) error {
	storeTime := l.Stored.Modified
	if keep := u.Keep(); keep > 0 {
		cutoff := min(l.Checkpoint.Time, storeTime.UnixMilli()) - keep.Milliseconds()
		if err := u.deleteBefore(ctx, l.Branch, cutoff); err != nil {
			return err
		}
	}
	return u.Store.AbortUploads(ctx, l.Branch+"/", storeTime.Add(-unfinishedAge))
}

// deleteBefore deletes the objects of a branch that no restore to cutoff or a later time needs.
func (u *Uploader) deleteBefore(ctx context.Context, branch string, cutoff int64) error {
	numbers, err := bucket.GroupNumbers(ctx, u.Store, branch)
	if err != nil {
		return err
	}
	m := u.Map()
	for _, number := range numbers {
		g, err := bucket.ListGroup(ctx, u.Store, branch, number)
		if err != nil {
			return err
		}
		names := g.Expired(cutoff)
		if wasDropped := number <= m.LastGroup && m.Group(number) == nil; wasDropped && !mayHaveSlotsAt(g, cutoff) {
			names = g.Names()
		}
		if len(names) == 0 {
			continue
		}
		if err := u.Store.Delete(ctx, names...); err != nil {
			return err
		}
		u.Log.Info("expired objects were deleted from the bucket", "url", u.Store.URL(g.Dir), "objects", len(names))
	}
	return nil
}

// mayHaveSlotsAt reports whether a restore to a time may need a group that has left the cluster. The margin allows for the clocks of the
// groups that took its slots.
func mayHaveSlotsAt(g *bucket.Group, timestamp int64) bool {
	const margin = time.Hour
	return max(g.NewestBase().Time, g.Head().Time)+margin.Milliseconds() > timestamp
}
