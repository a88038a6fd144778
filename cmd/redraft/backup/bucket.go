package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// This file makes a Catalog of a branch in a bucket.

// bucketFiles is the part of a Catalog that is about a bucket.
type bucketFiles struct {
	store      objects.Store
	identities encryption.Identities
	branch     *bucket.Branch
	replaced   bucket.Replaced // the branches that a cluster replaces if it is restored from the catalog
}

// A BranchChoice says which branch of a bucket is wanted. The zero value stands for the only branch that has not been replaced.
type BranchChoice struct {
	Branch  string    // its name, or empty
	Cluster string    // the ID of its cluster, or empty
	Time    time.Time // the target of the restore, if that is a time
}

// errEmptyPrefix is wrapped by the error for a prefix to which no cluster has ever uploaded.
var errEmptyPrefix = errors.New("there is no archive")

// emptyPrefixError is the error for a subcommand that finds no branch in a store.
func emptyPrefixError(store objects.Store) error {
	url := store.URL("")
	if parent, name := objects.SplitURL(url); bucket.IsBranchName(name) {
		return fmt.Errorf("%s is a branch: name %s, and add --branch %s", url, parent, name)
	}
	return fmt.Errorf("%w at %s: name the backup-url of a cluster, or the URL of a single backup", errEmptyPrefix, url)
}

// FindInBucket returns the catalog of a branch in the archive at url, the backup-url of a cluster. The caller must close the catalog.
func (a *Access) FindInBucket(ctx context.Context, url string, choice BranchChoice) (*Catalog, error) {
	identities, err := a.identities()
	if err != nil {
		return nil, err
	}
	store, err := a.connect(url)
	if err != nil {
		return nil, err
	}
	c := &Catalog{bucket: &bucketFiles{store: store, identities: identities}, access: a}
	err = c.chooseBranch(ctx, choice)
	if err == nil {
		err = c.listBranch(ctx, choice.Time)
	}
	if err == nil {
		err = c.checkKeys(ctx)
	}
	if err != nil {
		store.Close()
		return nil, err
	}
	return c, nil
}

func (c *Catalog) chooseBranch(ctx context.Context, choice BranchChoice) error {
	b := c.bucket
	url := b.store.URL("")
	all, err := bucket.ReadBranches(ctx, b.store, func(err error) { c.damaged = append(c.damaged, err) })
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return emptyPrefixError(b.store)
	}
	b.replaced = all.AsReplaced()
	if choice.Cluster != "" {
		all = slices.DeleteFunc(all, func(b *bucket.Branch) bool { return b.Cluster != choice.Cluster })
	}
	if len(all) == 0 {
		return fmt.Errorf("%s has nothing of cluster %q: `redraft restore --list` shows the full IDs", url, choice.Cluster)
	}
	b.branch, err = all.Choose(choice.Branch, choice.Time)
	if errors.Is(err, bucket.ErrFork) {
		return fmt.Errorf("%s: %w. Choose one with --branch, or with backup-restore-branch for a node", url, err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", url, err)
	}
	c.Cluster = b.branch.Cluster
	return nil
}

// listBranch adds the objects of all groups to the catalog. It returns an error if they don't cover the target time, which may be zero.
func (c *Catalog) listBranch(ctx context.Context, at time.Time) error {
	store, branch := c.bucket.store, c.bucket.branch
	groups, err := branch.ListGroups(ctx, store)
	if err != nil {
		return err
	}
	spans := branch.Spans(groups)
	covers := func(s bucket.Span) bool { return s.From <= at.UnixMilli() && at.UnixMilli() <= s.To }
	switch {
	case groups[0] == nil:
		return fmt.Errorf("%s has no backup", store.URL(branch.Name))
	case !branch.Lease.Exists() && len(groups) > 1 && at.IsZero():
		return fmt.Errorf("the lease of %s is lost, so nothing says which time all its groups have reached: choose a time", store.URL(branch.Name))
	case !at.IsZero() && branch.Lease.Exists() && len(spans) > 0 && !slices.ContainsFunc(spans, covers):
		return fmt.Errorf("%s cannot be restored to %s, only %s", store.URL(branch.Name), at.UTC().Format(TimeLayout), bucket.DescribeSpans(spans))
	}
	c.groups = map[int]*groupFiles{}
	for number, g := range groups {
		confirmed := branch.Lease.Checkpoint.Groups[number].Reach
		files := &groupFiles{name: logName(c.Cluster, number), reaches: []reach{{Index: confirmed.Index, Time: confirmed.Time}},
			source: &bucket.Source{Group: g, Store: store, Identities: c.bucket.identities, Confirmed: confirmed}}
		for _, b := range g.Bases {
			files.bases = append(files.bases, Info{Path: store.URL(b.Name), Cluster: files.name, Index: b.Index,
				Time: time.UnixMilli(b.Time).UTC(), Size: b.Size})
		}
		c.groups[number] = files
	}
	return nil
}

// checkKeys returns an error if no base backup of group 0 can be decrypted. A restore would otherwise report that as damage.
func (c *Catalog) checkKeys(ctx context.Context) (err error) {
	for _, base := range slices.Backward(c.groups[0].bases) {
		content, _, openErr := c.bucket.open(ctx, base)
		if openErr == nil {
			_ = content.Close() // it was only read
		}
		if !isLocked(openErr) {
			return nil
		}
		err = cmp.Or(err, openErr)
	}
	return err
}

// resolve returns the target that a restore aims for if the user asks for t. The groups of a sharded cluster upload independently, so the
// latest state that all of them have is that of the checkpoint.
func (c *Catalog) resolve(t Target) Target {
	if c.bucket == nil || !t.isLatest() {
		return t
	}
	if checkpoint := c.bucket.branch.Lease.Checkpoint; checkpoint.DataGroups() > 0 {
		return Target{Time: time.UnixMilli(checkpoint.Time)}
	}
	return t
}

// open returns the decrypted content of a base backup in the bucket.
func (b *bucketFiles) open(ctx context.Context, base Info) (io.ReadCloser, int64, error) {
	body, object, err := b.store.Open(ctx, strings.TrimPrefix(base.Path, b.store.URL("")+"/"))
	if err != nil {
		return nil, 0, err
	}
	plain, err := b.identities.Decrypt(body)
	if err != nil {
		_ = body.Close() // it was only read
		return nil, 0, naming(base.Path, err)
	}
	return cancelable{readCloser{plain, body}, ctx}, object.Size, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

// Close releases the connections of a catalog that FindInBucket has returned. For other catalogs it does nothing.
func (c *Catalog) Close() {
	if c.bucket != nil {
		c.bucket.store.Close()
	}
}

// IsBucketArchive reports whether name is the s3:// URL of a prefix, which FindInBucket can search, rather than a file or an object. It
// returns an error if there is nothing at the URL, or if the store cannot be reached.
func (a *Access) IsBucketArchive(ctx context.Context, name string) (bool, error) {
	if !objects.IsURL(name) {
		return false, nil
	}
	if err := a.Check(""); err != nil {
		return false, err
	}
	// The branches are looked for first, because a key that is limited to the prefix may not read an object with the prefix's name.
	hasBranches := a.hasBranches(ctx, name)
	r, _, err := a.openObject(ctx, name)
	if err == nil {
		_ = r.Close() // it was only read
	}
	switch {
	case hasBranches && err == nil:
		return false, naming(name, errors.New("it is both an object and the archive of a cluster: for the archive, add a slash to the URL"))
	case hasBranches, errors.Is(err, errNotObject):
		return true, nil
	}
	return false, err
}

// hasBranches reports whether there is a branch at url. It returns false if that cannot be found out.
func (a *Access) hasBranches(ctx context.Context, url string) bool {
	store, err := a.connect(url)
	if err != nil {
		return false
	}
	defer store.Close()
	dirs, _ := store.Dirs(ctx, "") // a key for a single object may not list; reading the object reports any other error
	return slices.ContainsFunc(dirs, bucket.IsBranchName)
}

// A BranchSummary says what can be restored from a branch.
type BranchSummary struct {
	Name, Cluster string
	Running       bool   // its cluster holds the lease
	ReplacedBy    string // the branch of a cluster that was restored in its place; empty if there is none
	// Periods are the times to which it can be restored, the oldest first. Each has its first and its last moment.
	Periods   [][2]time.Time
	Shards    int // the number of data groups at its end; 0 unless the cluster was sharded
	Bytes     int64
	Encrypted bool
}

// ListBucket describes all branches in the archive at url, the oldest first. It needs no key, and does not verify the objects. warn is
// called for each description that is damaged.
func (a *Access) ListBucket(ctx context.Context, url string, warn func(error)) (list []BranchSummary, err error) {
	store, err := a.connect(url)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	all, err := bucket.ReadBranches(ctx, store, warn)
	if err == nil && len(all) == 0 {
		err = emptyPrefixError(store)
	}
	if err != nil {
		return nil, err
	}
	for _, b := range all {
		groups, err := b.ListGroups(ctx, store)
		if err != nil {
			return nil, err
		}
		s := BranchSummary{Name: b.Name, Cluster: b.Cluster, Running: b.Running, Shards: b.Lease.Checkpoint.DataGroups()}
		if successor := all.Successor(b); successor != nil {
			s.ReplacedBy = successor.Name
		}
		for _, span := range b.Spans(groups) {
			s.Periods = append(s.Periods, [2]time.Time{time.UnixMilli(span.From).UTC(), time.UnixMilli(span.To).UTC()})
		}
		for _, g := range groups {
			s.Bytes += g.Bytes()
			s.Encrypted = s.Encrypted || strings.HasSuffix(cmp.Or(g.NewestBase().Name, g.Head().Name), encryption.Suffix)
		}
		list = append(list, s)
	}
	return list, nil
}
