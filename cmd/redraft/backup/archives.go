package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/panics"
)

// groupDirPrefix, followed by the group's number, names the directory of a data group's archive. That directory is inside the archive of
// group 0.
const groupDirPrefix = "group-"

// logName returns the name that identifies a group in its files: the cluster's id for group 0, and ID/GROUP for a data group. The files
// store this name in place of the cluster's id. Older versions therefore see a data group as another cluster.
func logName(cluster string, group int) string {
	if group == 0 {
		return cluster
	}
	return cluster + "/" + strconv.Itoa(group)
}

// parseLogName is the reverse of logName.
func parseLogName(name string) (cluster string, group int) {
	cluster, number, _ := strings.Cut(name, "/")
	group, _ = strconv.Atoi(number)
	if group <= 0 {
		return name, 0
	}
	return cluster, group
}

// groupArchive keeps the archive of one group: its entries, its base backups, and its reach file (see reach). It implements
// cluster.GroupArchive.
type groupArchive struct {
	service *Service
	group   int
	applied archive.Log
	writer  *archive.Writer
	bases   series

	ctx    context.Context
	cancel context.CancelFunc
	done   chan struct{} // closed when run has returned
}

// newGroupArchive returns the archive of a group. dir is the directory of the cluster's archive.
func newGroupArchive(s *Service, dir string, group int, applied archive.Log) *groupArchive {
	n := *s.node.Load()
	log := s.options.Log
	if group != 0 {
		dir = filepath.Join(dir, groupDirPrefix+strconv.Itoa(group))
		log = log.With("group", group)
	}
	a := &groupArchive{service: s, group: group, applied: applied, done: make(chan struct{})}
	a.ctx, a.cancel = context.WithCancel(s.ctx)
	a.bases.init(s, kindBase, dir, n)
	a.bases.ctx = a.ctx
	a.bases.cluster = logName(n.ClusterID(), group)
	a.writer = archive.NewWriter(dir, a.bases.cluster, n.ID(), applied, log)
	a.writer.Disk = s.options.Disk
	return a
}

// openInDirectory starts archiving a group in Options.ArchiveDir.
func (s *Service) openInDirectory(group int, applied archive.Log) *groupArchive {
	a := newGroupArchive(s, s.archiveDir(), group, applied)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		close(a.done)
		return a
	}
	previous := s.archives[group]
	s.archives[group] = a
	s.running.Go(panics.Guard(s.options.Fatal, func() {
		defer close(a.done)
		if previous != nil { // the group's previous archive is still stopping; its disk may hang
			<-previous.done
		}
		a.run()
		s.forget(a)
	}))
	return a
}

// run keeps the archive up to date until a.ctx ends, and then archives the remaining entries.
func (a *groupArchive) run() {
	// A new member of a data group often starts from a snapshot. Wait until it has applied something, so that the entries before that
	// snapshot do not count as a gap in its archive.
	for a.group != 0 && a.isEmpty() {
		if !awaitCheck(a.ctx) && a.isEmpty() {
			return
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	fatal := a.service.options.Fatal
	running.Go(panics.Guard(fatal, func() { a.writer.Run(a.ctx) }))
	running.Go(panics.Guard(fatal, func() {
		for awaitCheck(a.ctx) {
			a.maintain(time.Now(), a.writer.Status())
		}
	}))
	running.Go(panics.Guard(fatal, func() {
		for awaitCheck(a.ctx) {
			a.noteReach()
		}
	}))
}

func (a *groupArchive) isEmpty() bool {
	_, last := a.applied.Range()
	return last == 0
}

// Archived implements cluster.Archive.
func (a *groupArchive) Archived() uint64 { return a.writer.Status().Last }

// Flush implements cluster.Archive.
func (a *groupArchive) Flush(ctx context.Context) { a.writer.Flush(ctx) }

// Close implements cluster.GroupArchive.
func (a *groupArchive) Close(ctx context.Context) {
	a.cancel()
	select {
	case <-a.done:
	case <-ctx.Done():
	}
}

// openBase is like Service.Open, for a base backup. A base backup may be taken while a migration is loading, because the entries after it
// contain the rest of the data.
func (a *groupArchive) openBase(ctx context.Context) (io.ReadCloser, int64, error) {
	return a.service.open(ctx, a.group, func() error { return nil })
}

// maintain writes a base backup if the archive needs one, and prunes the archive. A base backup is needed if there is none yet, if the
// newest one is old, or if the archive has a gap after it. Base backups of other nodes in the same directory count too.
func (a *groupArchive) maintain(now time.Time, status archive.Status) {
	r := &a.bases
	_, lastApplied := a.applied.Range()
	if _, err := os.Stat(r.newest.Path); errors.Is(err, fs.ErrNotExist) { // the disk may have been emptied or replaced
		r.newest = seriesFile{}
	}
	needsBase := func() bool {
		unconnected := r.newest.Path == "" || r.newest.Index+1 < status.First
		old := now.Sub(r.newest.began) >= baseInterval
		hasNewEntries := status.First != 0 && lastApplied > r.newest.Index
		return hasNewEntries && (unconnected || old)
	}
	neverWritten := status == (archive.Status{}) // false if the Writer has failed, because it may need the space that pruning frees
	if neverWritten || (!needsBase() && now.Before(r.pruneAt)) {
		return
	}
	r.attempt(now, func() error {
		bases, err := r.list(false)
		if err == nil && needsBase() {
			err = r.write(now, a.openBase)
		}
		if !now.Before(r.pruneAt) { // even after an error, which may be a full disk
			r.pruneAt = now.Add(pruneInterval)
			if a.group == 0 {
				a.service.pruneFormerGroups(now, r.dir)
			}
			err = errors.Join(err, a.prune(now, bases))
		}
		return err
	})
}

// prune finds the newest undamaged base backup that is older than Options.KeepArchive, and deletes the base backups and entries before it.
// No restore to a time within that period needs them. bases must be in the order that list returns.
func (a *groupArchive) prune(now time.Time, bases []seriesFile) error {
	keep := a.service.options.KeepArchive()
	log := a.service.options.Log
	if keep == 0 {
		return nil
	}
	for i, base := range slices.Backward(bases) {
		if now.Sub(base.began) < keep || now.Sub(base.Time) < keep {
			continue
		}
		files, err := archive.List(a.bases.dir)
		if err != nil {
			return err
		}
		precedesBase := func(f archive.File) bool { return max(f.First, f.Last) <= base.Index }
		if i == 0 && !slices.ContainsFunc(files, precedesBase) {
			return nil // no file precedes this base, so there is nothing to delete, and no need to verify it
		}
		if err := verify(base.Path); err != nil {
			log.Warn("a base of the archive is damaged, so the files before it stay", "file", base.Path, "error", err)
			continue
		}
		if err := a.bases.remove(bases[:i]); err != nil {
			return err
		}
		removed, err := archive.PruneOn(a.service.options.Disk, a.bases.dir, a.bases.cluster, base.Index, base.began.Add(-clockSlack))
		if i+removed > 0 {
			log.Info("old files of the archive were deleted", "files", i+removed, "oldest_base", base.Path)
		}
		return err
	}
	return nil
}

// pruneFormerGroups deletes the archive of each data group in dir that this node is not archiving, unless some node has written to that
// archive within Options.KeepArchive.
func (s *Service) pruneFormerGroups(now time.Time, dir string) {
	keep := s.options.KeepArchive()
	groups, _ := os.ReadDir(dir) // ignore the error: the archive of group 0 uses dir too, and reports it
	for _, g := range groups {
		number, hasPrefix := strings.CutPrefix(g.Name(), groupDirPrefix)
		group, err := strconv.Atoi(number)
		isGroupDir := hasPrefix && err == nil
		if keep == 0 || !isGroupDir || s.archive(group) != nil {
			continue
		}
		path := filepath.Join(dir, g.Name())
		files, err := os.ReadDir(path)
		isRecent := func(f fs.DirEntry) bool {
			info, err := f.Info()
			return err != nil || now.Sub(info.ModTime()) < keep+clockSlack
		}
		if err != nil || isRecent(g) || slices.ContainsFunc(files, isRecent) {
			continue
		}
		if err := s.options.Disk.RemoveAll(path); err != nil {
			s.options.Log.Warn("the archive of a group that this node has left cannot be deleted", "error", err)
		} else {
			s.options.Log.Info("the archive of a group that this node has left was deleted", "dir", path)
		}
	}
}
