package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
)

const (
	// nameTime is the layout of the time in the name of a backup.
	nameTime = "20060102T150405Z"
	// After a failure, a node waits for minRetryPause. It doubles the pause each time, up to maxRetryPause, because each attempt costs a
	// snapshot.
	minRetryPause = 2 * time.Second
	maxRetryPause = 10 * time.Minute
	// baseInterval is how old an archive's newest base backup may get before a new base backup is written.
	baseInterval = 24 * time.Hour
	// pruneInterval is how often the archive is pruned.
	pruneInterval = time.Hour
	// clockSlack is how much the clocks of the nodes and of a shared disk may differ.
	clockSlack = time.Hour
)

// The kinds of series. The names of their files start with the kind.
const (
	kindBackup = "backup"
	kindBase   = "base"
)

// SeriesStatus is the state of a node's scheduled backups, or of the base backups of its archive.
type SeriesStatus struct {
	Running bool      // a backup is being written
	Newest  time.Time // when the newest backup was started; zero if unknown
	Err     error     // the error of the last attempt, or nil
}

// seriesFile is a backup in a series, with the time at which it was started.
type seriesFile struct {
	Info
	began time.Time // from its name
}

// seriesName holds the parts of the name of a backup in a series.
type seriesName struct {
	kind, node string
	began      time.Time
	index      uint64
	encrypted  bool
}

func parseSeriesName(file string) (name seriesName, ok bool) {
	file, encrypted := strings.CutSuffix(file, encryption.Suffix)
	file, isRDB := strings.CutSuffix(file, ".rdb")
	words := strings.SplitN(file, "-", 4)
	if !isRDB || len(words) != 4 {
		return seriesName{}, false
	}
	began, err := time.Parse(nameTime, words[1])
	index, _ := strconv.ParseUint(words[2], 10, 64) // 0 if it is not a number
	return seriesName{kind: words[0], node: words[3], began: began, index: index, encrypted: encrypted}, err == nil
}

// series is the set of backups of one kind in a directory. They are named KIND-TIME-INDEX-NODE.rdb, followed by .age if they are
// encrypted. One goroutine works on a series; others may call status.
type series struct {
	service       *Service
	ctx           context.Context // canceled to stop work on the series
	kind, dir     string
	cluster, node string // node is escaped for use in file names

	newest  seriesFile // the zero value if none is known
	retryAt time.Time
	pause   time.Duration // after the last failure; 0 after a success
	pruneAt time.Time     // when to prune the archive next

	mu    sync.Mutex
	state SeriesStatus
}

func (r *series) init(s *Service, kind, dir string, n Node) {
	r.service = s
	r.ctx = s.ctx
	r.kind = kind
	r.dir = dir
	r.cluster = n.ClusterID()
	r.node = url.PathEscape(n.ID())
}

func (r *series) status() SeriesStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

func (r *series) change(f func(*SeriesStatus)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.state)
}

// attempt calls work and reports its outcome, unless the pause after the last failure has not ended yet.
func (r *series) attempt(now time.Time, work func() error) {
	if now.Before(r.retryAt) {
		return
	}
	err := work()
	r.change(func(s *SeriesStatus) { *s = SeriesStatus{Newest: r.newest.began, Err: err} })
	if err == nil || r.ctx.Err() != nil {
		r.pause = 0
		return
	}
	r.pause = min(max(minRetryPause, 2*r.pause), maxRetryPause)
	r.retryAt = now.Add(r.pause)
	r.service.options.Log.Error("a "+r.kind+" cannot be written, or old files cannot be deleted; this node tries again",
		"dir", r.dir, "pause", r.pause, "error", err)
}

// list returns the backups of the series, the oldest first, and updates r.newest. If ownOnly is set, it returns only this node's backups. A
// file counts only if it is named like a backup of the series, and its header names the series' cluster.
func (r *series) list(ownOnly bool) ([]seriesFile, error) {
	names, err := os.ReadDir(r.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []seriesFile
	for _, entry := range names {
		name, ok := parseSeriesName(entry.Name())
		inSeries := ok && name.kind == r.kind && entry.Type().IsRegular()
		if !inSeries || (ownOnly && name.node != r.node) {
			continue
		}
		if info := r.identify(filepath.Join(r.dir, entry.Name()), name); info.Cluster != "" && info.Cluster == r.cluster {
			all = append(all, seriesFile{info, name.began})
		}
	}
	slices.SortFunc(all, func(a, b seriesFile) int { return cmp.Or(cmp.Compare(a.Index, b.Index), a.began.Compare(b.began)) })
	r.newest = seriesFile{}
	if len(all) > 0 {
		r.newest = all[len(all)-1]
	}
	return all, nil
}

// identify returns what can be known about a file without a private key. The Cluster is empty if the file is not a backup of the series'
// kind. An encrypted backup has no Time and no Size.
func (r *series) identify(path string, name seriesName) Info {
	if name.encrypted && r.kind == kindBackup {
		return Info{Path: path, Cluster: readLabel(path), Index: name.index}
	}
	info, _ := ReadInfo(path) // the zero value after an error
	return info
}

// recipients returns the keys for which the series is encrypted. Base backups are not encrypted, like the rest of the archive.
func (r *series) recipients() (encryption.Recipients, error) {
	if r.kind == kindBase {
		return encryption.Recipients{}, nil
	}
	return r.service.options.Access.recipients()
}

// write adds a backup to the series. open returns the content of the backup.
func (r *series) write(now time.Time, open func(context.Context) (io.ReadCloser, int64, error)) error {
	r.change(func(s *SeriesStatus) { s.Running = true })
	recipients, err := r.recipients()
	if err != nil {
		return err
	}
	suffix := ".rdb"
	if !recipients.IsEmpty() {
		suffix += encryption.Suffix
	}
	disk := r.service.options.Disk
	if err := disk.MkdirAll(r.dir, 0o700); err != nil {
		return err
	}
	// The temporary name is always the same, so that crashes leave one such file at most.
	temporary, err := disk.OpenFile(filepath.Join(r.dir, r.kind+"-"+r.node+".tmp"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	src, _, err := open(r.ctx)
	if err != nil {
		return errors.Join(err, temporary.Close(), disk.Remove(temporary.Name()))
	}
	defer func() { _ = src.Close() }() // it was only read
	info, err := writeVia(disk, temporary, src, recipients, func(info Info) string {
		return filepath.Join(r.dir, fmt.Sprintf("%s-%s-%d-%s%s", r.kind, now.UTC().Format(nameTime), info.Index, r.node, suffix))
	})
	if err != nil {
		return err
	}
	r.newest = seriesFile{info, now.Truncate(time.Second)}
	r.service.options.Log.Info("a "+r.kind+" was written", "file", info.Path, "bytes", info.Size,
		"took", time.Since(now).Round(time.Millisecond))
	return nil
}

// remove deletes backups. Another node may have deleted some of them already.
func (r *series) remove(backups []seriesFile) error {
	for _, b := range backups {
		if err := r.service.options.Disk.Remove(b.Path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// backUpIfDue writes a backup if there has been none since the last scheduled time, and then deletes old backups. A node therefore makes up
// for a missed backup. A backup dated in the future does not count, because the clock was wrong.
func (s *Service) backUpIfDue(now time.Time) {
	r := &s.backups
	due := s.options.LastDue(now)
	isDone := func() bool { return !r.newest.began.Before(due) && r.newest.began.Before(now.Add(clockSlack)) }
	if due.IsZero() || isDone() {
		return
	}
	r.attempt(now, func() error {
		if _, err := r.list(true); err != nil || isDone() {
			return err
		}
		if err := r.write(now, s.Open); err != nil {
			return err
		}
		written := r.newest
		all, err := r.list(true)
		r.newest = written
		others := slices.DeleteFunc(all, func(b seriesFile) bool { return b.Path == written.Path })
		if keep := s.options.KeepBackups(); err == nil && keep > 0 && len(others) >= keep {
			err = r.remove(others[:len(others)-keep+1])
		}
		return err
	})
}
