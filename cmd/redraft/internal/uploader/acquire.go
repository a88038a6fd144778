package uploader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
)

// minRemaining is how much longer the lease must last for a round to use it. Otherwise it is renewed first.
const minRemaining = permitMargin + drainWait + tick

// hold performs step 1 of a round. It returns a lease that the cluster holds for at least minRemaining, and whose branch has a description.
func (c *coordinator) hold(ctx context.Context) (*held, error) {
	h, err := c.readLease(ctx)
	if err != nil {
		c.expiry = expiryWatch{}
		return nil, err
	}
	isOurs := c.isOurs(ctx, &h.Lease)
	if h.Exists() {
		c.waiting = !isOurs
	}
	if h.Exists() && h.Branch == c.memo.get().Branch {
		c.disowned = !isOurs
	}
	switch {
	case !isOurs:
		h, err = c.acquire(ctx, &h.Lease)
	case time.Until(h.until) < minRemaining:
		h, err = c.install(ctx, &h.Lease, *h)
	}
	if err != nil {
		return nil, err
	}
	if c.described != h.Acquired {
		branch := bucket.Branch{Name: h.Branch, Cluster: h.Cluster, Replaces: c.memo.get().Replaces}
		if err := branch.Create(ctx, c.Store); err != nil {
			return nil, fmt.Errorf("describing the branch: %w", err)
		}
		c.described = h.Acquired
	}
	return h, nil
}

// isOurs reports whether this cluster has written a lease, rather than another cluster or a copy of this one. It asks the other nodes if
// this node does not know the lease, and takes over what they remember.
func (c *coordinator) isOurs(ctx context.Context, l *bucket.Lease) bool {
	knows := func(a answer) bool {
		return l.Cluster == c.Cluster.ClusterID() && slices.Contains(a.Memo.Nonces, l.Nonce)
	}
	if knows(answer{Memo: c.memo.get()}) {
		return true
	}
	anyKnows := func(answers []answer) bool { return slices.ContainsFunc(answers, knows) }
	return anyKnows(c.askForMemos(ctx, anyKnows))
}

// inheritMemo gives a new node what the other nodes remember. Otherwise the cluster would forget its lease if all its nodes were replaced
// while the store is unreachable. It returns false if the node has to ask again: a node that has just joined does not know the others yet,
// and those that answer may be new too.
func (c *coordinator) inheritMemo(ctx context.Context) (done bool) {
	hasNonces := func() bool { return len(c.memo.get().Nonces) > 0 }
	if hasNonces() {
		return true
	}
	hasOther := func(answers []answer) bool { return len(answers) > 1 }
	members, _ := c.Cluster.Members()
	answers := c.askForMemos(ctx, hasOther)
	for _, a := range answers {
		nonces := a.Memo.Nonces
		c.memo.learn("", nonces[max(0, len(nonces)-noncesPerCoordinator):], nil)
	}
	c.memo.save()
	allHaveAnswered := len(members) > 1 && len(answers) == len(members)
	return hasNonces() || allHaveAnswered
}

// askForMemos asks all nodes what they remember, as pollAll does. It takes over the newest branch, and what that branch replaces.
func (c *coordinator) askForMemos(ctx context.Context, enough func([]answer) bool) []answer {
	answers := c.pollAll(ctx, poll{}, enough)
	for _, a := range answers {
		newest := max(a.Memo.Branch, c.memo.get().Branch) // names of branches begin with their creation time
		c.memo.learn(newest, nil, a.Memo.Replaces)
	}
	return answers
}

// An expiryWatch remembers since when a coordinator has seen that a lease has expired.
type expiryWatch struct {
	nonce string
	since time.Time
}

// expiredFor returns how long the lease with a nonce has been seen to be expired.
func (w *expiryWatch) expiredFor(nonce string) time.Duration {
	if w.nonce != nonce || w.since.IsZero() {
		*w = expiryWatch{nonce, time.Now()}
	}
	return time.Since(w.since)
}

var errNotLeader = errors.New("the cluster does not hold the lease, and cannot acquire it without a leader")

// acquire takes over a lease that is not the cluster's, unless its holder may be running.
func (c *coordinator) acquire(ctx context.Context, old *bucket.Lease) (*held, error) {
	memo := c.memo.get()
	isReplaced := old.Exists() && memo.Replaces[old.Branch] == old.Nonce
	switch {
	case old.Remaining() > 0:
		return nil, fmt.Errorf("%s is using %s. If that is another cluster or a copy of this one, give each cluster its own prefix. "+
			"If it has stopped, its lease expires within %v", old.Describe(), c.Store.URL(""), bucket.LeaseDuration)
	case !c.Cluster.Leads(0):
		return nil, errNotLeader
	case c.waiting && !isReplaced && c.expiry.expiredFor(old.Nonce) < bucket.IncumbentGrace:
		return nil, errors.New("the lease of another cluster has expired, and this cluster is about to take it over")
	}
	next := held{Acquired: c.nonce, asOf: c.progress().asOf}
	if memo.Branch != "" && memo.Branch != old.Branch && !c.disowned {
		// The cluster continues its own branch, unless a copy of the cluster has written to that branch since.
		saved, err := bucket.ReadSavedLease(ctx, c.Store, memo.Branch)
		if err != nil {
			return nil, err
		}
		if !saved.Exists() || !old.Exists() || c.isOurs(ctx, &saved) {
			next.Branch = memo.Branch
			next.Checkpoint = saved.Checkpoint
			next.Nonce = saved.Nonce
			return c.install(ctx, old, next)
		}
	}
	return c.beginBranch(ctx, old, next)
}

// fork leaves the branch of h, because a group's log contradicts it.
func (c *coordinator) fork(ctx context.Context, h *held) error {
	c.Log.Warn("the bucket has entries that this cluster's log contradicts: the cluster was rolled back or copied", "branch", h.Branch)
	next, err := c.beginBranch(ctx, &h.Lease, held{Acquired: c.nonce, Nonce: h.Nonce, asOf: h.asOf})
	if err == nil {
		*h = *next
	}
	return err
}

// beginBranch installs a lease for a new branch.
func (c *coordinator) beginBranch(ctx context.Context, old *bucket.Lease, next held) (*held, error) {
	next.Branch = bucket.NewBranchName(time.Now())
	h, err := c.install(ctx, old, next)
	if err != nil {
		return nil, err
	}
	c.disowned = false
	if old.Exists() && c.memo.get().Replaces[old.Branch] != old.Nonce {
		c.Log.Warn("the prefix has another history that this cluster was not restored from, so a restore has to name its branch",
			"url", c.Store.URL(""), "branch", h.Branch, "other", old.Branch)
	} else {
		c.Log.Info("the cluster begins a branch in the bucket", "url", c.Store.URL(""), "branch", h.Branch)
	}
	return h, nil
}

var errNoMajority = errors.New("the lease cannot be written, because no majority of the voters answers and can write to its disk")

// install has the nodes save the next nonce, writes a lease in place of old, and reads it back. Reading it back also detects most races in a
// store that ignores the condition of a write. next.Nonce is the cluster's last nonce, or empty. The nodes must not forget it, because the
// write may fail.
func (c *coordinator) install(ctx context.Context, old *bucket.Lease, next held) (*held, error) {
	isRenewal := next.Nonce != "" && next.Acquired == old.Acquired
	nonces := slices.DeleteFunc([]string{next.Nonce, c.nonce}, func(nonce string) bool { return nonce == "" })
	answers := c.pollAll(ctx, poll{Nonces: nonces, Replaces: c.memo.get().Replaces}, c.isSavedByMajority)
	if c.isSavedByMajority(answers) {
		next.Nonce = c.nonce
	} else if !isRenewal {
		return nil, errNoMajority
	}
	if err := c.writeLease(ctx, old, &next); err != nil {
		return nil, err
	}
	h, err := c.readLease(ctx)
	if err == nil && h.Nonce != next.Nonce {
		return nil, errors.New("another node has written the lease at the same time")
	}
	return h, err
}
