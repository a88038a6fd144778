package bucket

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

const (
	branchFile = "branch.json"
	// A branch's name is the time of its creation in this layout, a hyphen, and branchSuffixLength random characters.
	branchTimeLayout   = "20060102T150405Z"
	branchSuffixLength = 6
)

// A Branch is one history of one cluster.
type Branch struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	// Replaces is set if the cluster was restored from the prefix.
	Replaces Replaced `json:"replaces,omitempty"`

	Name string `json:"-"`
	// Lease is the branch's newest lease, or the zero value if that is lost.
	Lease Lease `json:"-"`
	// Running is set if the branch holds the lease of the prefix, and the lease has not expired.
	Running bool `json:"-"`
}

// Replaced lists the branches that existed when a cluster was restored, with the nonce of each branch's lease at that time. The restored
// cluster takes their place, unless they renew their lease afterwards. So a trial restore beside a running cluster replaces nothing.
type Replaced map[string]string

// NewBranchName returns a name for a branch that is created now.
func NewBranchName(now time.Time) string {
	return now.UTC().Format(branchTimeLayout) + "-" + strings.ToLower(rand.Text()[:branchSuffixLength])
}

// branchCreation returns the time in the name of a branch. ok is false if name is not such a name.
func branchCreation(name string) (created time.Time, ok bool) {
	stamp, suffix, _ := strings.Cut(name, "-")
	created, err := time.Parse(branchTimeLayout, stamp)
	return created, err == nil && len(suffix) == branchSuffixLength && !strings.Contains(suffix, "/")
}

// IsBranchName reports whether a directory below a prefix is named like a branch.
func IsBranchName(name string) bool {
	_, ok := branchCreation(name)
	return ok
}

// Create writes the description of the branch, unless the branch has one.
func (b *Branch) Create(ctx context.Context, store objects.Store) error {
	b.Format = format
	err := store.Create(ctx, b.Name+"/"+branchFile, encodeRecord(b))
	if errors.Is(err, objects.ErrConflict) {
		return nil
	}
	return err
}

// Branches are the branches of a prefix, the oldest first.
type Branches []*Branch

// ReadBranches returns the branches of a prefix. It calls warn if the lease is missing, or if it or a description is damaged.
func ReadBranches(ctx context.Context, store objects.Store, warn func(error)) (all Branches, err error) {
	tolerate := func(err error) error {
		if errors.Is(err, ErrDamaged) {
			warn(err)
			return nil
		}
		return err
	}
	current, err := ReadLease(ctx, store)
	isDamaged := errors.Is(err, ErrDamaged)
	if err := tolerate(err); err != nil {
		return nil, err
	}
	names, err := store.Dirs(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		if !IsBranchName(name) {
			continue
		}
		b := &Branch{Name: name}
		_, err := readRecord(ctx, store, name+"/"+branchFile, b)
		if errors.Is(err, objects.ErrNotFound) {
			err = nil
		}
		if err := tolerate(err); err != nil {
			return nil, err
		}
		if name == current.Branch {
			b.Lease = current
			b.Running = current.Remaining() > 0
		} else {
			b.Lease, err = ReadSavedLease(ctx, store, name)
		}
		if err := tolerate(err); err != nil {
			return nil, err
		}
		if b.Cluster == "" {
			b.Cluster = b.Lease.Cluster
		}
		all = append(all, b)
	}
	if len(all) > 0 && !current.Exists() && !isDamaged {
		warn(fmt.Errorf("%s is missing, so the last minute of a sharded cluster cannot be restored", store.URL(leaseName)))
	}
	return all, nil
}

// IsIncomplete reports whether the branch is known to have had no complete backup: its cluster stopped before the first uploads finished.
func (b *Branch) IsIncomplete() bool { return b.Lease.Exists() && b.Lease.Checkpoint.Time == 0 }

// Successor returns a branch that has replaced b, or nil.
func (all Branches) Successor(b *Branch) *Branch {
	for _, other := range all {
		if nonce, ok := other.Replaces[b.Name]; ok && nonce == b.Lease.Nonce && !other.IsIncomplete() {
			return other
		}
	}
	return nil
}

// AsReplaced returns what a cluster replaces if it is restored now.
func (all Branches) AsReplaced() Replaced {
	replaced := Replaced{}
	for _, b := range all {
		replaced[b.Name] = b.Lease.Nonce
	}
	return replaced
}

// ErrFork is wrapped by the error of Choose if several branches are equally suitable.
var ErrFork = errors.New("the history has forked")

// Choose returns the branch that a restore to a time follows. The zero time stands for the latest state. If name is not empty, Choose
// returns the branch with that name. Otherwise exactly one branch must have existed at that time without being replaced by then.
func (all Branches) Choose(name string, at time.Time) (*Branch, error) {
	if name != "" {
		i := slices.IndexFunc(all, func(b *Branch) bool { return b.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no branch %q, only %s", name, all.describe())
		}
		return all[i], nil
	}
	usable := all.without((*Branch).IsIncomplete)
	if len(usable) == 0 {
		return nil, errors.New("no cluster has finished its first backup there. To start without data, delete everything below that prefix")
	}
	existing := usable.without(func(b *Branch) bool {
		created, _ := branchCreation(b.Name)
		return !at.IsZero() && created.After(at)
	})
	if len(existing) == 0 { // a branch may begin with entries that are older than itself
		existing = usable[:1]
	}
	candidates := existing.without(func(b *Branch) bool { return existing.Successor(b) != nil })
	if len(candidates) != 1 {
		return nil, fmt.Errorf("%w into %s", ErrFork, candidates.describe())
	}
	return candidates[0], nil
}

func (all Branches) without(unwanted func(*Branch) bool) Branches {
	return slices.DeleteFunc(slices.Clone(all), unwanted)
}

// describe lists the branches, with details that help to tell them apart.
func (all Branches) describe() string {
	var parts []string
	for _, b := range all {
		text := b.Name + " (cluster " + b.Cluster
		if latest := b.Lease.Checkpoint.Time; latest != 0 {
			text += ", up to " + FormatTime(latest)
		}
		parts = append(parts, text+")")
	}
	return strings.Join(parts, " and ")
}
