package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/periodic"
	"github.com/redraftdb/redraft/cmd/redraft/internal/uploader"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

const (
	// checkInterval is how often a node checks whether a scheduled backup or a base backup is due.
	checkInterval = time.Second
	// catchUpTimeout is how long a backup waits until the node has everything that was acknowledged.
	catchUpTimeout = 10 * time.Second
)

// Node is the part of cluster.Node that a Service uses.
type Node interface {
	ID() string
	ClusterID() string
	WaitLinearizable(ctx context.Context, group int, strict bool) error
	OpenSnapshot(ctx context.Context, group int) (io.ReadCloser, int64, error)
	AppliedLog(group int) (archive.Log, error)
}

// Options configure a Service. The functions are called each time their value is needed.
type Options struct {
	// BackupDir is empty if scheduled backups are disabled, and ArchiveDir is empty if the archive is disabled.
	BackupDir, ArchiveDir string
	// Bucket says where and how often the node uploads the cluster's archive.
	Bucket BucketOptions
	// Disk performs all changes to files in both directories.
	Disk fileutil.Disk
	// Access has the keys for which scheduled backups are encrypted, and the settings for object stores. It may be nil.
	Access *Access
	// LastDue returns the last time, not after now, for which a backup was scheduled. It returns zero if there is no schedule.
	LastDue func(now time.Time) time.Time
	// KeepBackups returns how many of this node's backups to keep. 0 means all.
	KeepBackups func() int
	// KeepArchive returns how far back the archive has to reach. 0 means that nothing is deleted.
	KeepArchive func() time.Duration
	// CheckNotLoading returns an error while the node has only some of the data, because a backup taken then could not be restored.
	CheckNotLoading func() error
	// Map returns the node's cluster map.
	Map func() *clustermap.Map
	// OpenGroup opens a snapshot with everything that a group of a sharded cluster has acknowledged before the call, and returns its size.
	OpenGroup func(ctx context.Context, number int) (io.ReadCloser, int64, error)
	// AlignGroups is called before groups are asked for snapshots, so that these form a consistent cut; see fsm.PauseMessages. done is called
	// when they are open. AlignGroups may be nil.
	AlignGroups func(ctx context.Context, numbers []int) (done func())
	// Fatal receives any panic in a goroutine of the Service; see package panics. If it is nil, a panic crashes the process.
	Fatal func(error)
	Log   *slog.Logger
}

// Status is the state of a Service.
type Status struct {
	Backups, Bases SeriesStatus
	Archive        archive.Status
	Bucket         BucketStatus
}

// Service makes the backups of a node, and keeps its archive. Its methods may be called from any goroutine.
type Service struct {
	options Options
	node    atomic.Pointer[Node] // nil until Start
	backups series
	uploads atomic.Pointer[uploader.Uploader] // nil without a bucket
	root    atomic.Pointer[groupArchives]     // the archives of group 0; nil until Start

	mu       sync.Mutex            // guards archives and gaps, and orders OpenArchive and Close
	archives map[int]*groupArchive // by the number of the group
	gaps     uint64                // the number of gaps in the archives that forget has removed

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// NewService returns a Service that does nothing until Start.
func NewService(o Options) *Service {
	s := &Service{options: o, archives: map[int]*groupArchive{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Start starts the scheduled backups and the archive of a node, if they are enabled. It must be called only once.
func (s *Service) Start(n Node) error {
	applied, err := n.AppliedLog(0)
	if err != nil {
		return err
	}
	s.node.Store(&n)
	if dir := s.options.BackupDir; dir != "" {
		s.backups.init(s, kindBackup, filepath.Join(dir, n.ClusterID()), n)
		s.running.Go(panics.Guard(s.options.Fatal, func() {
			for awaitCheck(s.ctx) {
				s.backUpIfDue(time.Now())
			}
		}))
	}
	if s.options.Bucket.URL != "" {
		if err := s.startUploads(n); err != nil {
			return err
		}
	}
	s.root.Store(new(s.openArchives(0, applied)))
	return nil
}

// OpenArchive starts archiving a group, in Options.ArchiveDir and in the bucket, if they are set. It is meant for
// cluster.Options.OpenArchive. Start must have been called.
func (s *Service) OpenArchive(group int, applied archive.Log) cluster.GroupArchive {
	return s.openArchives(group, applied)
}

func (s *Service) openArchives(group int, applied archive.Log) (all groupArchives) {
	if s.options.ArchiveDir != "" {
		all = append(all, s.openInDirectory(group, applied))
	}
	log, confirms := applied.(uploader.Log)
	if u := s.uploads.Load(); u != nil && confirms {
		all = append(all, u.OpenGroup(group, log))
	}
	return all
}

// awaitCheck waits until the next check is due. It returns false if ctx ends first.
func awaitCheck(ctx context.Context) bool {
	select {
	case <-time.After(periodic.UntilNextMultiple(checkInterval)):
		return true
	case <-ctx.Done():
		return false
	}
}

// archiveDir returns the directory of the cluster's archive.
func (s *Service) archiveDir() string {
	return filepath.Join(s.options.ArchiveDir, (*s.node.Load()).ClusterID())
}

// archive returns the archive of a group, or nil.
func (s *Service) archive(group int) *groupArchive {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.archives[group]
}

// forget removes the archive of a data group after that archive has stopped.
func (s *Service) forget(a *groupArchive) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.group != 0 && s.archives[a.group] == a {
		delete(s.archives, a.group)
		s.gaps += a.writer.Status().Gaps
	}
}

// Close archives the entries that were applied so far, and abandons any backup that is being written. It returns an error if ctx ends
// before that is done. The node must stay open until Close returns.
func (s *Service) Close(ctx context.Context) error {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		if u := s.uploads.Load(); u != nil {
			u.Close()
		}
		s.running.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Open returns a backup with everything that the cluster has acknowledged before the call, and its size in bytes. The reader holds open
// files but no locks, and fails when ctx ends. The caller has to close it. In a sharded cluster, the size is an estimate.
func (s *Service) Open(ctx context.Context) (io.ReadCloser, int64, error) {
	var initialMap *clustermap.Map
	r, size, err := s.open(ctx, 0, func() error {
		m := s.options.Map()
		initialMap = cmp.Or(initialMap, m)
		if m.IsSpread() || m.Epoch != initialMap.Epoch {
			return errSpread
		}
		return s.options.CheckNotLoading()
	})
	if errors.Is(err, errSpread) {
		return s.openSpread(ctx, (*s.node.Load()).ClusterID())
	}
	return r, size, err
}

var errSpread = errors.New("the cluster is spread")

// WarnOfArchive does nothing.
//
// Deprecated: a sharded cluster has an archive of each group; see OpenArchive.
func (s *Service) WarnOfArchive() {}

// open returns the backup of one group. It calls check before and after the snapshot is taken.
func (s *Service) open(ctx context.Context, group int, check func() error) (io.ReadCloser, int64, error) {
	started := s.node.Load()
	if started == nil {
		return nil, 0, errors.New("this node has not joined a cluster yet")
	}
	n := *started
	waitCtx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if err := n.WaitLinearizable(waitCtx, group, false); err != nil {
		return nil, 0, fmt.Errorf("this node may lack acknowledged writes; check that it reaches a majority of the voters: %w", err)
	}
	if err := check(); err != nil {
		return nil, 0, err
	}
	snap, size, err := n.OpenSnapshot(ctx, group)
	if err != nil {
		return nil, 0, err
	}
	if err := check(); err != nil {
		return nil, 0, errors.Join(err, snap.Close())
	}
	r, size := label(cancelable{snap, ctx}, size, logName(n.ClusterID(), group))
	return r, size, nil
}

// cancelable is a reader that fails when a context has ended.
type cancelable struct {
	io.ReadCloser
	ctx context.Context
}

func (c cancelable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.ReadCloser.Read(p)
}

// Archived returns the index of the last entry that the archive no longer needs from the node's log.
func (s *Service) Archived() uint64 {
	if root := s.root.Load(); root != nil {
		return root.Archived()
	}
	return 0
}

// Flush archives the applied entries now. It returns when that is done or has failed, or when ctx ends.
func (s *Service) Flush(ctx context.Context) {
	if root := s.root.Load(); root != nil {
		root.Flush(ctx)
	}
}

// Status returns the current state. It never waits for a disk. The indexes and the newest base backup refer to group 0. Gaps and errors
// cover all groups.
func (s *Service) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := Status{Backups: s.backups.status()}
	for _, group := range slices.Sorted(maps.Keys(s.archives)) {
		entries := s.archives[group].writer.Status()
		bases := s.archives[group].bases.status()
		if group == 0 {
			status.Archive, status.Bases = entries, bases
			continue
		}
		status.Archive.Gaps += entries.Gaps
		status.Archive.Err = cmp.Or(status.Archive.Err, entries.Err)
		status.Bases.Err = cmp.Or(status.Bases.Err, bases.Err)
	}
	status.Archive.Gaps += s.gaps
	if u := s.uploads.Load(); u != nil {
		status.Bucket = BucketStatus(u.Status())
	}
	return status
}
