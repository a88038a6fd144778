package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// Startup restores a cluster from its bucket on a node that is about to create the cluster. Find must be called first, and Load only if Find
// has returned true.
type Startup struct {
	Access *Access
	URL    string
	Choice BranchChoice
	// AllowEmpty makes an empty prefix a reason to create an empty cluster, rather than an error.
	AllowEmpty bool

	DataDir string
	Disk    fileutil.Disk
	// Nodes is passed to State.Prepare.
	Nodes int
	// NewMachine and Skip are used as in a Rebuild.
	NewMachine func(group int) *fsm.Machine
	Skip       []string
	Log        *slog.Logger

	version string    // the version of the lease that Find has read; empty if there was none
	readAt  time.Time // when that was
}

// Find waits until the lease of the old cluster has expired, and reports whether the prefix has anything to restore. It returns an error if
// the old cluster renews its lease meanwhile, or if the store cannot be reached.
func (s *Startup) Find(ctx context.Context) (found bool, err error) {
	store, err := s.Access.connect(s.URL)
	if err != nil {
		return false, err
	}
	defer store.Close()
	lease, err := bucket.ReadLease(ctx, store)
	if errors.Is(err, bucket.ErrDamaged) {
		return false, fmt.Errorf("%w, so this node cannot tell whether the old cluster is running: if it is not, delete that object", err)
	}
	if err != nil {
		return false, err
	}
	s.version = lease.Stored.Version
	s.readAt = time.Now()
	if remaining := lease.Remaining(); remaining > 0 {
		s.Log.Info("waiting for the lease of the old cluster to expire", "cluster", lease.Cluster, "seconds", int(remaining.Seconds()))
		if err := s.checkStopped(ctx, store, remaining); err != nil {
			return false, err
		}
	}
	branches, err := bucket.ReadBranches(ctx, store, func(error) {}) // Load warns of the same damage
	switch {
	case err != nil:
		return false, err
	case len(branches) == 0 && lease.Checkpoint.Time != 0:
		return false, fmt.Errorf("the objects of %s are missing at %s: to start without them, delete the lease there too", lease.Describe(),
			store.URL(""))
	case len(branches) == 0 && s.AllowEmpty:
		s.Log.Info("the bucket has nothing to restore, so the cluster starts empty", "url", store.URL(""))
		return false, nil
	case len(branches) == 0:
		return false, fmt.Errorf("%w at %s: check backup-url, or set backup-restore to if-present to allow an empty cluster",
			errEmptyPrefix, store.URL(""))
	}
	return true, nil
}

// checkStopped waits, and then returns an error if the lease has been written since Find first read it.
func (s *Startup) checkStopped(ctx context.Context, store objects.Store, wait time.Duration) error {
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	lease, err := bucket.ReadLease(ctx, store)
	if err == nil && lease.Stored.Version != s.version {
		return fmt.Errorf("%s is still running, and renews its lease at %s: join that cluster, or stop all its nodes first",
			lease.Describe(), store.URL(""))
	}
	return err
}

// Load rebuilds the old cluster, and calls load with the file from which the new one is created. Afterwards it checks once more that the old
// cluster has stayed down.
func (s *Startup) Load(ctx context.Context, load func(path string) error) error {
	catalog, err := s.Access.FindInBucket(ctx, s.URL, s.Choice)
	if err != nil {
		return err
	}
	defer catalog.Close()
	dir := filepath.Join(s.DataDir, "restore.tmp")
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil { // an earlier attempt may have been killed
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // if this fails, the name still marks the directory as temporary
	s.Log.Info("restoring the cluster from the bucket", "url", catalog.bucket.store.URL(catalog.bucket.branch.Name), "cluster", catalog.Cluster)
	state, err := s.newRebuild(catalog, dir).To(ctx, Target{Time: s.Choice.Time})
	if err == nil {
		err = state.Check()
	}
	if err != nil {
		return err
	}
	for _, g := range state.Groups() {
		s.Log.Info("a group of the old cluster is rebuilt", "old_group", g.Group, "index", g.Index, "last_write", g.Time.Format(TimeLayout))
	}
	if !s.Choice.Time.IsZero() || s.Choice.Branch != "" {
		s.Log.Warn("remove backup-restore-time and backup-restore-branch from the configuration of all nodes after this restore. " +
			"Otherwise the next restore would go back to the same point")
	}
	path, err := state.Prepare(s.Disk, s.DataDir, s.Nodes)
	if err == nil {
		err = load(path)
	}
	if err != nil {
		return err
	}
	return s.checkStopped(ctx, catalog.bucket.store, bucket.IncumbentGrace-time.Since(s.readAt))
}

// newRebuild returns a Rebuild that logs its progress.
func (s *Startup) newRebuild(catalog *Catalog, dir string) *Rebuild {
	logged := time.Now()
	return &Rebuild{Catalog: catalog, NewMachine: s.NewMachine, Dir: dir, Skip: s.Skip,
		Reading: func(base Info, r io.Reader, size int64) io.Reader {
			s.Log.Info("loading a base backup", "url", base.Path, "bytes", size)
			return r
		},
		Applied: func(group int, index uint64, timestamp int64) {
			if time.Since(logged) >= meter.Interval {
				logged = time.Now()
				s.Log.Info("replaying the archive", "entry", EntryName(group, index), "of", bucket.FormatTime(timestamp))
			}
		},
		Warn: func(err error) { s.Log.Warn("an object in the bucket cannot be used", "error", err) },
	}
}
