package uploader

import (
	"context"
	"fmt"
	"math"
	"slices"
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
	deleted atomic.Pointer[[]int] // the former groups of which the last run has left no object
}

func (r *retention) hasDeleted(group int) bool {
	deleted := r.deleted.Load()
	return deleted != nil && slices.Contains(*deleted, group)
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

// prune runs on a goroutine of its own.
func (c *coordinator) prune(ctx context.Context, l *bucket.Lease) error {
	storeTime := l.Stored.Modified
	if keep := c.Keep(); keep > 0 {
		cutoff := min(l.Checkpoint.Time, storeTime.UnixMilli()) - keep.Milliseconds()
		if err := c.deleteBefore(ctx, l, cutoff); err != nil {
			return err
		}
		var deleted []int
		for number, g := range l.Checkpoint.Groups {
			if g.Left != 0 && g.Left <= cutoff {
				deleted = append(deleted, number)
			}
		}
		c.retention.deleted.Store(&deleted)
	}
	return c.Store.AbortUploads(ctx, l.Branch+"/", storeTime.Add(-unfinishedAge))
}

// deleteBefore deletes the objects of a lease's branch that no restore to cutoff or a later time needs.
func (u *Uploader) deleteBefore(ctx context.Context, l *bucket.Lease, cutoff int64) error {
	numbers, err := bucket.GroupNumbers(ctx, u.Store, l.Branch)
	if err != nil {
		return err
	}
	m := u.Map()
	for _, number := range numbers {
		g, err := bucket.ListGroup(ctx, u.Store, l.Branch, number)
		if err != nil {
			return err
		}
		names := g.Expired(cutoff)
		if hasLeft(m, number) && endOf(g, number, &l.Checkpoint) <= cutoff {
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

// endOf returns a time from which no restore needs a group that has left the cluster map.
func endOf(g *bucket.Group, number int, c *bucket.Checkpoint) int64 {
	const margin = time.Hour // for the clocks of the groups that took its slots
	record, isRecorded := c.Groups[number]
	switch {
	case !isRecorded: // it had no slots at any checkpoint
		return max(g.NewestBase().Time, g.Head().Time) + margin.Milliseconds()
	case record.Left == 0: // no checkpoint has been written since it left
		return math.MaxInt64
	}
	return record.Left
}
