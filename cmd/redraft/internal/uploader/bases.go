package uploader

import (
	"context"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
)

const (
	// baseInterval is the time between two base backups if there is no schedule. Without new ones, nothing could ever expire.
	baseInterval = 24 * time.Hour
	// A group also gets a new base backup when the entries since the last one have minLogBytes, and are logFactor times as large as that
	// backup. This bounds the time that a restore takes.
	minLogBytes = 1 << 30
	logFactor   = 4
	// The pause after a failed base backup doubles from minBasePause up to maxBasePause. It grows further than other pauses, because each
	// attempt costs a snapshot.
	minBasePause = 2 * time.Second
	maxBasePause = 5 * time.Minute
)

// bases is what a Group knows about its base backups. Only the Group's goroutine uses it.
type bases struct {
	newest   bucket.Base // the zero value if there is none
	logBytes int64       // the size of the segments after it
	// anchored is set if the current chain can be restored, to any time since from.
	anchored bool
	from     int64

	outcome chan baseOutcome   // receives the outcome of the running upload; nil if there is none
	cancel  context.CancelFunc // cancels that upload
	err     error              // the error of the last upload
	pause   time.Duration
	retryAt time.Time
}

type baseOutcome struct {
	base bucket.Base
	err  error
}

// resume takes over what a listing says.
func (b *bases) resume(listing *bucket.Group) {
	b.newest = listing.NewestBase()
	b.from, b.anchored = listing.Anchor()
	b.logBytes = 0
	for _, s := range listing.Segments {
		if s.Last > b.newest.Index {
			b.logBytes += s.Size
		}
	}
}

// anchorAt records that the current chain can be restored from a time on, unless an earlier time is known.
func (b *bases) anchorAt(from int64) {
	if !b.anchored {
		b.anchored = true
		b.from = from
	}
}

// abandon cancels the running upload, waits for it, and forgets its failures.
func (b *bases) abandon() {
	if b.outcome != nil {
		b.cancel()
		<-b.outcome
	}
	*b = bases{}
}

// needsBase reports whether the group should get a base backup now. An idle group gets no new one.
func (g *Group) needsBase(now time.Time) bool {
	b := &g.bases
	if !b.anchored || b.newest.Name == "" {
		return true
	}
	due := g.uploader.LastDue(now)
	if due.IsZero() {
		due = now.Add(-baseInterval)
	}
	_, last := g.applied.Range()
	isScheduled := b.newest.Modified.Before(due) && last > b.newest.Index
	return isScheduled || b.logBytes > max(minLogBytes, logFactor*b.newest.Size)
}

// startBaseIfDue starts the upload of a base backup, if one is needed. The upload continues if this node loses the leadership. Otherwise a
// large group with frequent elections would never finish one.
func (g *Group) startBaseIfDue(ctx context.Context) {
	b := &g.bases
	now := time.Now()
	if !g.needsBase(now) {
		b.err = nil
		return
	}
	if b.outcome != nil || now.Before(b.retryAt) || ctx.Err() != nil {
		return
	}
	outcome, dir := make(chan baseOutcome, 1), g.dir()
	b.outcome = outcome
	ctx, b.cancel = context.WithCancel(ctx)
	g.uploader.spawn(func() {
		result := baseOutcome{err: context.Canceled} // in case of a panic
		defer func() { outcome <- result }()
		result.base, result.err = g.uploadBase(ctx, dir)
	})
}

// uploadBase streams a new base backup to a group's directory. It runs on a goroutine of its own.
func (g *Group) uploadBase(ctx context.Context, dir string) (base bucket.Base, err error) {
	u := g.uploader
	select {
	case u.baseTurns <- struct{}{}:
		defer func() { <-u.baseTurns }()
	case <-ctx.Done():
		return base, ctx.Err()
	}
	began := time.Now()
	backup, err := u.OpenBackup(ctx, g.number)
	if err != nil {
		return base, err
	}
	defer func() { _ = backup.Close() }() // it was only read
	base.Index = backup.Index
	base.Time = backup.Time
	base.Size = backup.Size
	base.Name = base.NameIn(dir, !u.Recipients.IsEmpty())
	sealed, err := u.Recipients.Encrypt(backup)
	if err != nil {
		return base, err
	}
	if err := u.Store.Upload(ctx, base.Name, sealed, backup.Size); err != nil {
		return base, err
	}
	base.Modified = time.Now()
	g.log.Info("a base backup was uploaded", "url", u.Store.URL(base.Name), "bytes", base.Size, "took", time.Since(began).Round(time.Millisecond))
	return base, nil
}

// finishBase records the outcome of an upload.
func (g *Group) finishBase(o baseOutcome) {
	b := &g.bases
	b.cancel()
	b.outcome = nil
	if o.err != nil {
		b.err = fmt.Errorf("uploading a base backup: %w", o.err)
		b.pause = min(max(minBasePause, 2*b.pause), maxBasePause)
		b.retryAt = time.Now().Add(b.pause)
		return
	}
	b.err = nil
	b.pause = 0
	b.retryAt = time.Now().Add(minBasePause)
	b.newest = o.base
	b.logBytes = 0
	if g.tail != nil && o.base.Index+1 >= g.tail.Start {
		b.anchorAt(o.base.Time)
	}
}
