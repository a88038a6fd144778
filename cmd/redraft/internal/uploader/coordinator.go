package uploader

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

const (
	// A permit expires permitMargin earlier than the lease. The store reports the lease's age only in whole seconds.
	permitMargin = 3 * time.Second
	// standInAfter is how long the leader of a data group goes without a poll before it runs rounds itself. Data groups keep serving clients
	// while group 0 has no leader, so the lease must not expire then.
	standInAfter = renewInterval + pollTimeout + tick
	// leaseTimeout limits each request for the lease.
	leaseTimeout = 10 * time.Second
	// copyInterval is how often a sharded cluster with new entries copies the lease into its branch. If the lease were lost, nothing else
	// would say which time all groups have reached.
	copyInterval = time.Minute
)

// A coordinator runs the rounds that the package comment describes. One goroutine owns it.
//
// Two coordinators of one cluster do no harm: both give permits for the same branch, and only one of them can replace a given lease.
type coordinator struct {
	*Uploader
	due     time.Time // when the next round begins
	retries backoff
	// restoring is set while the cluster is being restored. It only keeps the lease then, because its first base backups will have the keys.
	restoring bool
	// nonce is the nonce for the lease that follows the lease with the nonce nonceAfter. It stays the same until the lease changes, because a
	// request that has failed may still reach the store.
	nonce, nonceAfter string

	described  string // the acquisition for which the branch is known to have its description
	expiry     expiryWatch
	waiting    bool         // the last lease that was seen is that of another cluster; it may have been deleted since
	disowned   bool         // the last lease of this cluster's branch was written by a copy of the cluster
	copied     bucket.Lease // the lease that was last copied into the branch
	departure  time.Time    // when a group was first seen to have left since the checkpoint; zero if none has
	uploaded   map[int]uint64
	retention  retention
	lastLogged string // the last problem that was logged
}

// run runs rounds while it is this node's turn, until ctx ends.
func (c *coordinator) run(ctx context.Context) {
	hasInherited := false
	for {
		hasInherited = hasInherited || c.inheritMemo(ctx)
		isUrgent := false
		select {
		case <-nextTick():
		case <-c.urgent:
			isUrgent = true
		case <-ctx.Done():
			return
		}
		wasRestoring := c.restoring
		c.restoring = c.Map().IsRestoring()
		hasTurn := c.hasTurn()
		if !hasTurn || wasRestoring != c.restoring {
			c.due = time.Time{}
			c.retries = backoff{}
		}
		if hasTurn && (isUrgent || isDue(c.due)) {
			c.round(ctx, isUrgent)
		}
	}
}

// hasTurn reports whether this node should run rounds.
func (c *coordinator) hasTurn() bool {
	c.mu.Lock()
	unpolled := time.Since(c.polled)
	c.mu.Unlock()
	return c.Cluster.Leads(0) || (unpolled > standInAfter && len(c.ledGroups()) > 0)
}

// round runs one round, and schedules the next. An urgent round advances the checkpoint even if that is not due yet.
func (c *coordinator) round(ctx context.Context, isUrgent bool) {
	began := time.Now()
	c.uploaded = nil
	complete := false
	h, err := c.hold(ctx)
	if err == nil {
		drainDue := isUrgent || h.Checkpoint.Time == 0 || isDue(h.asOf.Add(c.Interval()))
		complete, err = c.advance(ctx, h, drainDue)
	}
	if ctx.Err() != nil {
		return
	}
	if !errors.Is(err, objects.ErrConflict) { // otherwise the next round finds out who has written the lease
		c.publish(ctx, h, err)
	}
	if complete && err == nil {
		c.retries = backoff{}
		c.due = began.Add(min(renewInterval, h.asOf.Add(c.Interval()).Sub(began)))
	} else {
		c.due = began.Add(c.retries.next())
	}
}

// held is a lease that this cluster holds.
type held struct {
	bucket.Lease
	until time.Time // when it expires, by this node's clock
	asOf  time.Time // the time of its checkpoint, by this node's clock
}

// readLease returns the lease of the prefix, which may be that of another cluster.
func (c *coordinator) readLease(ctx context.Context) (*held, error) {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	asked := time.Now()
	lease, err := bucket.ReadLease(ctx, c.Store)
	if errors.Is(err, bucket.ErrDamaged) {
		return nil, fmt.Errorf("%w: delete that object, unless another program needs it", err)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the lease: %w", err)
	}
	if c.nonce == "" || c.nonceAfter != lease.Nonce {
		c.nonce = rand.Text()
		c.nonceAfter = lease.Nonce
	}
	h := &held{Lease: lease, until: asked.Add(lease.Remaining())}
	h.asOf = asked.Add(-lease.Stored.Age - time.Duration(lease.Lag)*time.Millisecond)
	if known := c.progress(); known.time == lease.Checkpoint.Time {
		h.asOf = known.asOf // more exact
	}
	return h, nil
}

// writeLease replaces the lease old with next, and completes the fields of next that describe the writer.
func (c *coordinator) writeLease(ctx context.Context, old *bucket.Lease, next *held) error {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	next.Cluster = c.Cluster.ClusterID()
	next.Holder = c.Addr
	next.Lag = time.Since(next.asOf).Milliseconds()
	if err := old.Replace(ctx, c.Store, next.Lease); err != nil {
		return fmt.Errorf("writing the lease: %w", err)
	}
	return nil
}

// copyLeaseIfDue copies a lease into its branch; see copyInterval.
func (c *coordinator) copyLeaseIfDue(ctx context.Context, l *bucket.Lease) error {
	old := &c.copied.Checkpoint
	sameEntries := func(a, b bucket.GroupRecord) bool { return a.Index == b.Index && a.Left == b.Left }
	isCurrent := maps.EqualFunc(l.Checkpoint.Groups, old.Groups, sameEntries) || l.Checkpoint.Time-old.Time < copyInterval.Milliseconds()
	if len(l.Checkpoint.Groups) < 2 || (isCurrent && l.Acquired == c.copied.Acquired) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	if err := l.SaveInBranch(ctx, c.Store); err != nil {
		return fmt.Errorf("copying the lease: %w", err)
	}
	c.copied = *l
	return nil
}

// advance performs steps 2 and 3 of a round. If it renews the lease, it updates the checkpoint in h. complete is false if drain is set, and
// some group has not uploaded everything in time.
func (c *coordinator) advance(ctx context.Context, h *held, drain bool) (complete bool, err error) {
	p := poll{Nonces: []string{h.Nonce, c.nonce}, Replaces: c.memo.get().Replaces, Branch: h.Branch, Acquired: h.Acquired}
	if !c.restoring {
		p.PermitMS = (time.Until(h.until) - permitMargin).Milliseconds()
		p.Drain = drain
	}
	m := c.Map()
	needed := neededGroups(m)
	answers := c.pollAll(ctx, p, func(answers []answer) bool {
		return c.isSavedByMajority(answers) && (!p.Drain || reportsIn(answers).areDrained(needed))
	})
	reports := reportsIn(answers)
	if reports.anyDiverged() {
		return false, c.fork(ctx, h)
	}
	c.uploaded = reports.uploaded()

	next := *h
	if c.isSavedByMajority(answers) { // otherwise the next leader might not recognize the lease
		next.Nonce = c.nonce
	}
	needed = append(needed, neededGroups(c.Map())...) // the map may have changed meanwhile
	if p.Drain {
		c.advanceCheckpoint(&next, m, reports, needed)
	}
	err = c.writeLease(ctx, &h.Lease, &next)
	if err != nil {
		return false, err
	}
	complete = !drain || (reports.areDrained(needed) && next.Checkpoint.Time > h.Checkpoint.Time)
	*h = next
	c.pruneIfDue(h)
	copyErr := c.copyLeaseIfDue(ctx, &h.Lease)
	isLate := p.Drain && time.Since(h.asOf) > c.Interval()+lateAfter
	return complete, cmp.Or(reports.problem(needed, isLate), copyErr, c.retention.err())
}

// publish performs step 4 of a round, and logs changes. h is nil if the cluster does not hold the lease.
func (c *coordinator) publish(ctx context.Context, h *held, problem error) {
	r := &result{Uploaded: c.uploaded}
	if h != nil {
		r.Branch = h.Branch
		r.Time = h.Checkpoint.Time
		r.AgeMS = time.Since(h.asOf).Milliseconds()
	}
	if problem != nil {
		r.Problem = problem.Error()
	}
	c.pollAll(ctx, poll{Result: r}, always)
	switch {
	case r.Problem != "" && c.lastLogged == "":
		c.Log.Error("the uploads to the bucket fail, and the cluster keeps trying", "url", c.Store.URL(""), "error", r.Problem)
	case r.Problem == "" && c.lastLogged != "":
		c.Log.Info("the uploads to the bucket work again", "url", c.Store.URL(""))
	}
	c.lastLogged = r.Problem
}
