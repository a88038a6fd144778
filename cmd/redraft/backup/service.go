package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/periodic"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

const (
	// checkInterval is how often a node checks whether a backup or a base is due.
	checkInterval = time.Second
	// catchUpTimeout is how long a backup waits until the node has everything that was acknowledged.
	catchUpTimeout = 10 * time.Second
)

// Node is what a Service needs of a cluster.Node.
type Node interface {
	ID() string
	ClusterID() string
	WaitLinearizable(ctx context.Context, group int, strict bool) error
	OpenSnapshot(ctx context.Context, group int) (io.ReadCloser, int64, error)
	AppliedLog(group int) (archive.Log, error)
}

// Options configure a Service. The functions are called each time that their value is needed.
type Options struct {
	// BackupDir and ArchiveDir are empty if there are to be no backups on a schedule, or no archive.
	BackupDir, ArchiveDir string
	// LastDue returns the last time, not after now, for which a backup was scheduled. It returns zero if there is no schedule.
	LastDue func(now time.Time) time.Time
	// KeepBackups returns how many backups of this node stay. 0 means all.
	KeepBackups func() int
	// KeepArchive returns how far back the archive has to reach. 0 means that nothing is deleted.
	KeepArchive func() time.Duration
	// CheckNotLoading returns an error while the node has only a part of the data, so that a backup could not be restored.
	CheckNotLoading func() error
	// Map returns the node's cluster map.
	Map func() *clustermap.Map
	// OpenGroup opens a snapshot with everything that a group of a spread cluster has acknowledged before the call, and returns its size.
	OpenGroup func(ctx context.Context, number int) (io.ReadCloser, int64, error)
	// Fatal gets a panic of a goroutine of the Service; see package panics. If it is nil, a panic ends the process.
	Fatal func(error)
	Log   *slog.Logger
}

// Status is the state of a Service.
type Status struct {
	Backups, Bases SeriesStatus
	Archive        archive.Status
}

// Service makes the backups of a node, and keeps its archive. Its methods may be called from any goroutine.
type Service struct {
	options Options
	node    atomic.Pointer[Node]           // nil until Start
	writer  atomic.Pointer[archive.Writer] // nil until Start, and without an archive
	backups series
	bases   series
	warned  sync.Once // see WarnOfArchive

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// NewService returns a Service that does nothing until Start.
func NewService(o Options) *Service {
	s := &Service{options: o}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Start begins the work for a node. It is called once.
func (s *Service) Start(n Node) error {
	applied, err := n.AppliedLog(0)
	if err != nil {
		return err
	}
	s.node.Store(&n)
	if dir := s.options.BackupDir; dir != "" {
		s.backups.init(s, kindBackup, filepath.Join(dir, n.ClusterID()), n)
		s.repeat(s.backUpIfDue)
	}
	if dir := s.options.ArchiveDir; dir != "" {
		s.bases.init(s, kindBase, filepath.Join(dir, n.ClusterID()), n)
		w := archive.NewWriter(s.bases.dir, n.ClusterID(), n.ID(), applied, s.options.Log)
		s.writer.Store(w)
		s.running.Go(panics.Guard(s.options.Fatal, func() { w.Run(s.ctx) }))
		s.repeat(func(now time.Time) { s.maintainArchive(now, w.Status(), applied) })
	}
	return nil
}

// repeat calls f on a goroutine of its own, until Close.
func (s *Service) repeat(f func(now time.Time)) {
	s.running.Go(func() {
		defer panics.Catch(s.options.Fatal, nil)
		for {
			select {
			case <-time.After(periodic.UntilNextMultiple(checkInterval)):
				f(time.Now())
			case <-s.ctx.Done():
				return
			}
		}
	})
}

// Close archives the entries that were applied so far, and gives up a backup that is being written. It returns an error if ctx
// ends before that is done. The node has to be open until then.
func (s *Service) Close(ctx context.Context) error {
	s.cancel()
	ended := make(chan struct{})
	go func() {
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

// Open returns a backup with everything that the cluster has acknowledged before the call, and its size in bytes. The reader
// holds only files, and fails when ctx ends. The caller has to close it. In a spread cluster, the size is an upper bound.
func (s *Service) Open(ctx context.Context) (io.ReadCloser, int64, error) {
	var first *clustermap.Map
	r, size, err := s.open(ctx, func() error {
		m := s.options.Map()
		if first = cmp.Or(first, m); m.IsSpread() || m.Epoch != first.Epoch {
			return errSpread
		}
		return s.options.CheckNotLoading()
	})
	if errors.Is(err, errSpread) {
		return s.openSpread(ctx, (*s.node.Load()).ClusterID())
	}
	return r, size, err
}

var errSpread = errors.New("the cluster is spread, and the archive has only group 0, so that this time cannot be restored from it")

// WarnOfArchive is called while the cluster is spread. It logs one error if the node has an archive.
func (s *Service) WarnOfArchive() {
	if s.options.ArchiveDir != "" {
		s.warned.Do(func() { s.options.Log.Error(errSpread.Error() + ": use backup-dir, or send RAFT GATHER") })
	}
}

// openBase is Open for a base of the archive. A base may be taken while a migration is loading, because the entries after it have the rest
// of the data.
func (s *Service) openBase(ctx context.Context) (io.ReadCloser, int64, error) {
	return s.open(ctx, func() error { return nil })
}

// open implements Open. It calls check before and after the snapshot is taken.
func (s *Service) open(ctx context.Context, check func() error) (io.ReadCloser, int64, error) {
	started := s.node.Load()
	if started == nil {
		return nil, 0, errors.New("this node has not joined a cluster yet")
	}
	n := *started
	soon, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if err := n.WaitLinearizable(soon, 0, false); err != nil {
		return nil, 0, fmt.Errorf("this node may lack acknowledged writes; check that it reaches a majority of the voters: %w", err)
	}
	if err := check(); err != nil {
		return nil, 0, err
	}
	from, size, err := n.OpenSnapshot(ctx, 0)
	if err != nil {
		return nil, 0, err
	}
	if err := check(); err != nil {
		return nil, 0, errors.Join(err, from.Close())
	}
	r, size := label(cancelable{from, ctx}, size, n.ClusterID())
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
func (s *Service) Archived() uint64 { return s.Status().Archive.Last }

// Flush archives the applied entries now. It returns when that is done or has failed, or when ctx ends.
func (s *Service) Flush(ctx context.Context) {
	if w := s.writer.Load(); w != nil {
		w.Flush(ctx)
	}
}

// Status returns the present state. It never waits for a disk.
func (s *Service) Status() Status {
	status := Status{Backups: s.backups.status(), Bases: s.bases.status()}
	if w := s.writer.Load(); w != nil {
		if status.Archive = w.Status(); status.Archive.Err == nil && s.options.Map().IsSpread() {
			status.Archive.Err = errSpread
		}
	}
	return status
}
