package bucket

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

const (
	// LeaseDuration is how long a lease lasts after it was written, by the store's clock.
	LeaseDuration = 30 * time.Second
	// IncumbentGrace is how long another cluster watches an expired lease before it acts on it. After an outage of the store, every lease
	// has expired, and a running cluster needs up to ten seconds to notice that the store is back.
	IncumbentGrace = 15 * time.Second

	leaseName = "lease.json"
)

// A Lease says which cluster is using a prefix. A running cluster keeps renewing it, even if it is idle.
type Lease struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	Branch  string `json:"branch"`
	Holder  string `json:"holder"` // the client address of the node that wrote the lease, for operators
	// Nonce is a random string that a majority of the cluster's voters has saved before the lease was written. A renewal changes it if
	// such a majority answers. A copy of the cluster has the same ID, but does not know the nonces that were chosen after the copy was made.
	Nonce string `json:"nonce"`
	// Serial counts the writes of the lease, so that each of them changes the object.
	Serial uint64 `json:"serial"`
	// Acquired is the nonce with which the cluster last acquired the lease.
	Acquired string `json:"acquired"`

	Checkpoint Checkpoint `json:"checkpoint,omitzero"`
	// Lag is how old the checkpoint was when the lease was written, in ms.
	Lag int64 `json:"lag,omitempty"`

	// Stored describes the object from which the lease was read.
	Stored objects.Object `json:"-"`
}

// A Checkpoint is the latest time to which all groups of a branch can be restored. The zero value means that there is no such time yet.
type Checkpoint struct {
	Time int64 `json:"time"` // in ms since the epoch, by the log's clock
	// Groups has group 0, and the groups that may have had slots. A group that has left the cluster stays until its objects have expired.
	Groups map[int]GroupRecord `json:"groups"`

	// LastGroup is the highest number that a group has had, and Unused has the numbers of the groups that have had no slots yet. With them,
	// the next checkpoint notices a group that has got slots and has left in between.
	LastGroup int   `json:"last_group,omitempty"`
	Unused    []int `json:"unused,omitempty"`
	// Earliest is the time of the branch's first checkpoint if groups had left before it, and otherwise 0. Nothing is known about those
	// groups, so no earlier time can be promised.
	Earliest int64 `json:"earliest,omitempty"`
}

// A GroupRecord is what a checkpoint says about a group. The times are in ms since the epoch, by the log's clock.
type GroupRecord struct {
	Reach
	// Since is a time up to which the group had no slots; 0 if none is known.
	Since int64 `json:"since,omitempty"`
	// Left is the time of the first checkpoint after the group had left the cluster; 0 if it has not.
	Left int64 `json:"left,omitempty"`
}

// DataGroups returns how many data groups the cluster had at the checkpoint. It is 0 unless the cluster was sharded.
func (c *Checkpoint) DataGroups() (n int) {
	for number, g := range c.Groups {
		if number != 0 && g.Left == 0 {
			n++
		}
	}
	return n
}

// A Reach says that a branch has all entries that a group had acknowledged at a time. Without it, a restore could not tell an idle group
// from a group whose uploads have failed.
type Reach struct {
	Index uint64 `json:"index"` // the last entry in the branch
	Sum   Sum    `json:"sum,string"`
	Time  int64  `json:"time"` // in ms since the epoch, by the log's clock
}

// ReadLease returns the lease of a prefix, or the zero Lease if there is none.
func ReadLease(ctx context.Context, store objects.Store) (Lease, error) {
	return readLease(ctx, store, leaseName)
}

// ReadSavedLease returns the copy of the lease in a branch, or the zero Lease. If another branch has acquired the prefix, that is the
// branch's last lease.
func ReadSavedLease(ctx context.Context, store objects.Store, branch string) (Lease, error) {
	return readLease(ctx, store, branch+"/"+leaseName)
}

func readLease(ctx context.Context, store objects.Store, name string) (l Lease, err error) {
	l.Stored, err = readRecord(ctx, store, name, &l)
	isComplete := IsBranchName(l.Branch) && l.Nonce != ""
	switch {
	case errors.Is(err, objects.ErrNotFound):
		return Lease{}, nil
	case err == nil && !isComplete:
		return Lease{}, fmt.Errorf("%s: %w", store.URL(name), ErrDamaged)
	case err != nil:
		return Lease{}, err
	}
	return l, nil
}

// Exists reports whether the lease was found in the store.
func (l *Lease) Exists() bool { return l.Nonce != "" }

// Remaining returns how much longer the lease lasted when it was read. It is 0 if the lease had expired, or does not exist.
func (l *Lease) Remaining() time.Duration {
	if !l.Exists() {
		return 0
	}
	return max(0, LeaseDuration-l.Stored.Age)
}

// Describe names the cluster that holds the lease, for an error message.
func (l *Lease) Describe() string {
	return fmt.Sprintf("cluster %s (node %s, branch %s)", l.Cluster, l.Holder, l.Branch)
}

// SaveInBranch writes a copy of the lease to its branch.
func (l *Lease) SaveInBranch(ctx context.Context, store objects.Store) error {
	return store.Replace(ctx, l.Branch+"/"+leaseName, encodeRecord(l), "")
}

// Replace writes next in place of l. It returns objects.ErrConflict if somebody else has written the lease since l was read.
//
// If next is for another branch, l is first saved in its own branch, because a restore of that branch needs its checkpoint.
func (l *Lease) Replace(ctx context.Context, store objects.Store, next Lease) error {
	next.Format = format
	next.Serial = l.Serial + 1
	if !l.Exists() {
		return store.Create(ctx, leaseName, encodeRecord(&next))
	}
	if next.Branch != l.Branch {
		if err := l.SaveInBranch(ctx, store); err != nil {
			return err
		}
	}
	return store.Replace(ctx, leaseName, encodeRecord(&next), l.Stored.Version)
}
