package uploader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/seeded"
)

const (
	// confirmTimeout is how long a leader waits to confirm that it has all acknowledged entries.
	confirmTimeout = 2 * time.Second
	// relistInterval is how often a leader lists its group's newest objects again, in case somebody has deleted some.
	relistInterval = time.Hour
	// A group that is newer than the branch's first checkpoint is uploaded from its first entry, so that the time before its first base
	// backup is no gap. Any other log is uploaded whole only if it has fewer than youngLog entries.
	youngLog = 100
)

// A Group uploads the entries and base backups of one Raft group, while this node leads it. It implements cluster.GroupArchive.
type Group struct {
	uploader *Uploader
	number   int
	applied  Log
	log      *slog.Logger

	cancel   context.CancelFunc
	done     chan struct{}      // closed when run has returned
	drains   chan chan struct{} // run closes each channel that it receives here, after it has tried to upload all entries
	uploaded atomic.Uint64      // see Archived

	mu    sync.Mutex
	state groupState

	// Only run uses these:
	permit  permit    // the permit under which the bucket was listed
	listed  time.Time // when that was
	tail    *tail     // nil unless this node is uploading the group
	bases   bases
	retries backoff
	retryAt time.Time
}

// groupState is what a Group reports.
type groupState struct {
	acquired string // see permit
	reach    bucket.Reach
	from     int64
	measured time.Time // when reach was measured
	err      error
}

// OpenGroup starts uploading a group whenever this node leads it. It does not block.
func (u *Uploader) OpenGroup(number int, applied Log) *Group {
	g := &Group{uploader: u, number: number, applied: applied, log: u.Log, done: make(chan struct{}), drains: make(chan chan struct{}, 1)}
	if number != 0 {
		g.log = u.Log.With("group", number)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	var ctx context.Context
	ctx, g.cancel = context.WithCancel(u.ctx)
	if ctx.Err() != nil {
		close(g.done)
		return g
	}
	u.groups[number] = g
	u.spawn(func() {
		defer close(g.done)
		defer u.forget(g)
		g.run(ctx)
	})
	return g
}

func (u *Uploader) forget(g *Group) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.groups[g.number] == g {
		delete(u.groups, g.number)
	}
}

// Archived returns the index of the last entry that the bucket no longer needs from the log. A follower learns it from the coordinator.
func (g *Group) Archived() uint64 { return g.uploaded.Load() }

// Flush uploads the applied entries now, if this node leads the group. It returns when that is done or has failed, or when ctx ends. If the
// previous request is still queued, Flush returns at once, because the store may hang.
func (g *Group) Flush(ctx context.Context) {
	done := make(chan struct{})
	select {
	case g.drains <- done:
	default:
		return
	}
	select {
	case <-done:
	case <-g.done:
	case <-ctx.Done():
	}
}

// Close stops the uploads of the group. It returns when the last entries are uploaded, when that has failed, or when ctx ends.
func (g *Group) Close(ctx context.Context) {
	g.cancel()
	select {
	case <-g.done:
	case <-ctx.Done():
	}
}

// report returns the group's part of the answer to a poll that has arrived at the given time.
func (g *Group) report(acquired string, polled time.Time) report {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := report{Group: g.number}
	s := &g.state
	if s.acquired != acquired {
		return r
	}
	r.Uploaded = g.Archived()
	r.Diverged = errors.Is(s.err, errDiverged)
	if s.err != nil {
		r.Problem = s.err.Error()
	}
	if s.reach.Time != 0 {
		r.Reach = s.reach
		r.From = s.from
		r.AgeMS = time.Since(s.measured).Milliseconds()
		r.Drained = !s.measured.Before(polled)
	}
	return r
}

func (g *Group) changeState(change func(*groupState)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.state)
}

// run works until ctx ends. It reads new entries at each tick, so that little is left to do when a round asks for them.
func (g *Group) run(ctx context.Context) {
	defer g.finish()
	for {
		select {
		case <-nextTick():
			g.step(ctx, false)
		case done := <-g.drains:
			g.step(ctx, true)
			close(done)
		case outcome := <-g.bases.outcome:
			g.finishBase(outcome)
		case <-ctx.Done():
			return
		}
	}
}

// finish uploads the last entries, even if this node has just passed on the leadership: the group may be about to disappear.
func (g *Group) finish() {
	g.bases.abandon()
	ctx, cancel := g.uploader.finalContext()
	defer cancel()
	if g.tail == nil || ctx.Err() != nil {
		return
	}
	_, last := g.applied.Range()
	err := g.copyUpTo(ctx, last, true)
	if m := g.uploader.Map(); !hasLeft(m, g.number) || m.IsAbandoned(g.number) {
		return // after an error, the next leader uploads the entries
	}
	if err == nil {
		err = g.markEnd(ctx)
	}
	if err != nil {
		g.log.Warn("a group is dropped before its log has reached the bucket, so the time since its last upload cannot be restored", "error", err)
	}
}

// markEnd records in the bucket that the group's log ends with the uploaded entries.
func (g *Group) markEnd(ctx context.Context) error {
	if !g.hasPermit() {
		return errNoPermit
	}
	u := g.uploader
	name := bucket.End{Index: g.tail.Last}.NameIn(g.dir(), !u.Recipients.IsEmpty())
	return create(ctx, u.Store, u.Recipients, name, nil, []byte("end\n"))
}

// hasPermit reports whether the permit under which the bucket was listed is still valid.
func (g *Group) hasPermit() bool {
	p, ok := g.uploader.currentPermit()
	return ok && p.acquired == g.permit.acquired
}

// step does what is due, and records the outcome. With drain, it uploads all acknowledged entries, and measures the group's reach.
func (g *Group) step(ctx context.Context, drain bool) {
	p, permitted := g.uploader.currentPermit()
	if p.acquired != g.permit.acquired {
		g.bases.abandon()
		g.tail = nil
		g.retryAt = time.Time{}
		g.changeState(func(s *groupState) { *s = groupState{acquired: p.acquired} })
	}
	g.permit = p
	if !permitted || !g.uploader.Cluster.Leads(g.number) {
		g.tail = nil
		g.changeState(func(s *groupState) { s.err = nil })
		return
	}
	if !isDue(g.retryAt) {
		return
	}
	err := g.work(ctx, drain)
	switch {
	case errors.Is(err, errUnconfirmed), errors.Is(err, errNoPermit), ctx.Err() != nil: // the store is not to blame
	case err != nil:
		g.retryAt = time.Now().Add(g.retries.next())
		g.changeState(func(s *groupState) { s.err = err })
	case drain:
		g.retries = backoff{}
		g.changeState(func(s *groupState) { s.err = g.bases.err })
	}
}

var (
	errUnconfirmed = errors.New("this node cannot confirm that it has all acknowledged entries")
	errNoPermit    = errors.New("the permit has expired")
	errDiverged    = errors.New("the log contradicts the entries in the bucket")
)

func (g *Group) work(ctx context.Context, drain bool) error {
	isOvertaken := g.tail != nil && g.Archived() >= g.tail.First // another node has led the group in between
	if g.tail == nil || isOvertaken || (time.Since(g.listed) > relistInterval && g.tail.isEmpty()) {
		if err := g.resume(ctx); err != nil {
			return err
		}
	}
	defer g.startBaseIfDue(ctx)
	if !drain {
		_, last := g.applied.Range()
		return g.copyUpTo(ctx, last, false)
	}
	measured := time.Now()
	index, timestamp, err := g.confirm(ctx)
	if err != nil {
		return err
	}
	if err := g.copyUpTo(ctx, index, true); err != nil {
		return err
	}
	if g.bases.anchored {
		g.changeState(func(s *groupState) {
			s.reach = bucket.Reach{Index: g.tail.Last, Sum: g.tail.Sum, Time: timestamp}
			s.from = g.bases.from
			s.measured = measured
		})
	}
	return nil
}

func (g *Group) confirm(ctx context.Context) (index uint64, timestamp int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	index, timestamp, err = g.applied.Confirm(ctx)
	if err != nil {
		return 0, 0, errUnconfirmed
	}
	return index, timestamp, nil
}

func (g *Group) dir() string { return bucket.GroupDir(g.permit.branch, g.number) }

// resume lists the bucket, and decides where to continue.
func (g *Group) resume(ctx context.Context) error {
	g.tail = nil
	listing, err := bucket.ListRecent(ctx, g.uploader.Store, g.permit.branch, g.number)
	if err != nil {
		return fmt.Errorf("listing its objects: %w", err)
	}
	// Everything in the listing was committed before this call. So the log has it too, unless the cluster has gone back in time.
	committed, _, err := g.confirm(ctx)
	if err != nil {
		return err
	}
	head, base := listing.Head(), listing.NewestBase()
	if max(head.Last, base.Index) > committed || contradicts(g.applied, head) {
		return errDiverged
	}
	g.listed = time.Now()
	g.bases.resume(listing)
	first, last := g.applied.Range()
	isYoung := first == 1 && (last < youngLog || g.uploader.progress().time != 0)
	switch {
	case seeded.Bug == seeded.SkipAtTakeover && head.Last != 0:
		g.tail = newChain(last + 1)
	case head.Last != 0 && head.Last+1 >= first:
		g.tail = tailAfter(head)
	case head.Last == 0 && isYoung:
		g.tail = newChain(1)
		g.bases.anchorAt(0)
	default:
		g.beginChain()
	}
	g.uploaded.Store(g.tail.Last)
	return nil
}

// beginChain starts a chain that does not continue another. It begins after the newest base backup if the log still has those entries.
// Otherwise it skips the whole log, and needs a new base backup.
func (g *Group) beginChain() {
	first, last := g.applied.Range()
	base := g.bases.newest
	isAhead := g.tail == nil || base.Index > g.tail.Last
	if base.Index != 0 && base.Index+1 >= first && isAhead {
		g.tail = newChain(base.Index + 1)
		g.bases.anchored = false
		g.bases.anchorAt(base.Time)
		return
	}
	if base.Index != 0 {
		g.log.Warn("the bucket lacks entries that the log no longer has, so a new base backup closes the gap", "continues_at", last+1)
	}
	g.tail = newChain(last + 1)
	g.bases.anchored = false
}

// copyUpTo adds the entries up to last to the tail, and uploads each segment that gets full. With drain, it also uploads the rest.
func (g *Group) copyUpTo(ctx context.Context, last uint64, drain bool) error {
	for g.tail.Last < last || g.tail.isFull() {
		if g.tail.isFull() {
			if err := g.uploadTail(ctx); err != nil {
				return err
			}
			continue
		}
		if e, ok := g.read(g.tail.Last + 1); ok {
			g.tail.add(e)
			continue
		}
		if err := g.uploadTail(ctx); err != nil {
			return err
		}
		g.beginChain()
		g.uploaded.Store(g.tail.Last)
	}
	if drain {
		return g.uploadTail(ctx)
	}
	return nil
}

// read returns an applied entry. ok is false if the log no longer has it, or if it is damaged.
func (g *Group) read(index uint64) (e archive.Entry, ok bool) {
	if first, _ := g.applied.Range(); index < first {
		return e, false
	}
	e, err := g.applied.Read(index)
	return e, err == nil
}

// uploadTail uploads the entries in the tail, if there are any.
func (g *Group) uploadTail(ctx context.Context) error {
	u := g.uploader
	if g.tail.isEmpty() {
		return nil
	}
	if !g.hasPermit() {
		return errNoPermit
	}
	header := archive.Header{Cluster: u.Cluster.ClusterID(), Skipped: g.applied.Skipped()}
	if g.number != 0 {
		header.Cluster += "/" + strconv.Itoa(g.number)
	}
	if err := g.tail.upload(ctx, u.Store, u.Recipients, g.dir(), header); err != nil {
		return fmt.Errorf("uploading entries: %w", err)
	}
	g.bases.logBytes += int64(len(g.tail.frames))
	g.tail = tailAfter(g.tail.Segment)
	g.uploaded.Store(g.tail.Last)
	return nil
}
