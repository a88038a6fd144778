package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/archive"
)

// TimeLayout is how the time of an entry is shown. time.RFC3339 parses it.
const TimeLayout = "2006-01-02T15:04:05.000Z07:00"

// A Catalog lists the backups and the archives of one cluster.
type Catalog struct {
	Cluster string
	bases   []Info   // the newest first
	dirs    []string // that have files of the archive
	damaged []error  // of files whose beginning cannot be read, so that they may belong to any cluster
}

// Find looks for backups and archives. Each path is a backup, or a directory that is searched with all that is below it. If the files
// are of several clusters, id has to name one; otherwise it may be empty.
func Find(paths []string, id string) (*Catalog, error) {
	found := &finder{catalogs: map[string]*Catalog{}}
	for _, path := range paths {
		path, err := filepath.EvalSymlinks(path)
		if err == nil {
			err = filepath.WalkDir(path, func(file string, d fs.DirEntry, err error) error {
				if err == nil && d.IsDir() && d.Name() == "lost+found" { // at the top of a file system; only root can read it
					return fs.SkipDir
				}
				if err != nil || d.IsDir() {
					return err
				}
				return found.add(file, file == path)
			})
		}
		if err != nil {
			return nil, err
		}
	}
	ids := slices.Sorted(maps.Keys(found.catalogs))
	if id == "" && len(ids) == 1 {
		id = ids[0]
	}
	switch c := found.catalogs[id]; {
	case c != nil:
		c.damaged = found.damaged
		slices.SortStableFunc(c.bases, func(a, b Info) int { return cmp.Or(cmp.Compare(b.Index, a.Index), b.Time.Compare(a.Time)) })
		return c, nil
	case len(ids) == 0 && len(found.damaged) > 0:
		return nil, fmt.Errorf("all backups and archives are damaged, for example %w", found.damaged[0])
	case len(ids) == 0:
		return nil, fmt.Errorf("there is no backup and no archive in %s", strings.Join(paths, ", "))
	}
	for i, id := range ids {
		ids[i] = found.catalogs[id].describe()
	}
	return nil, fmt.Errorf("choose one of these clusters with --cluster, which needs the full id: %s", strings.Join(ids, "; "))
}

// IsArchiveFile reports whether path has the name of a file with entries of an archive.
func IsArchiveFile(path string) bool {
	_, ok := archive.ParseName(path)
	return ok
}

// finder collects the files that Find comes across.
type finder struct {
	catalogs map[string]*Catalog // by the id of the cluster
	damaged  []error             // see Catalog
}

func (f *finder) of(id string) *Catalog {
	if f.catalogs[id] == nil {
		f.catalogs[id] = &Catalog{Cluster: id}
	}
	return f.catalogs[id]
}

// addEntries records a file of an archive.
func (f *finder) addEntries(file archive.File) error {
	h, err := file.Header()
	if errors.Is(err, fs.ErrPermission) {
		return err
	}
	if err == nil {
		if c, dir := f.of(h.Cluster), filepath.Dir(file.Path); !slices.Contains(c.dirs, dir) {
			c.dirs = append(c.dirs, dir)
		}
	} else if file.Last != 0 { // a partial file may be empty or renamed; the archive's Reader reports its damage
		f.noteDamage(err)
	}
	return nil
}

// noteDamage records the error of a file, unless a running node has deleted that.
func (f *finder) noteDamage(err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		f.damaged = append(f.damaged, err)
	}
}

// add records a file. If the user has named it, it has to be a backup.
func (f *finder) add(path string, named bool) error {
	if file, ok := archive.ParseName(path); ok && !named {
		return f.addEntries(file)
	}
	if !named && !strings.HasSuffix(path, ".rdb") {
		return nil
	}
	info, err := ReadInfo(path)
	if err == nil {
		c := f.of(info.Cluster)
		c.bases = append(c.bases, info)
	} else if named && errors.Is(err, errNoBackup) {
		return fmt.Errorf("%w: name the directory of an archive, or load a dump.rdb with `redraft --restore FILE`", err)
	} else if named || errors.Is(err, fs.ErrPermission) {
		return err
	} else if kind, _, _ := strings.Cut(filepath.Base(path), "-"); kind == kindBackup || kind == kindBase {
		f.noteDamage(err)
	}
	return nil
}

// describe returns the id, and what helps to tell the cluster from others.
func (c *Catalog) describe() string {
	if len(c.bases) == 0 {
		return c.Cluster + " (no backups)"
	}
	byTime := func(a, b Info) int { return a.Time.Compare(b.Time) }
	return fmt.Sprintf("%s (backups from %s to %s)", c.Cluster,
		slices.MinFunc(c.bases, byTime).Time.Format(TimeLayout), slices.MaxFunc(c.bases, byTime).Time.Format(TimeLayout))
}

// Target says which state is wanted. At most one field is set. The zero value is the latest state that the catalog has.
type Target struct {
	Index uint64    // all entries up to this one
	Time  time.Time // all entries with a timestamp up to this one
}

// limits returns the highest index and timestamp that are wanted.
func (t Target) limits() (index uint64, timestamp int64) {
	if t.Time.IsZero() {
		return cmp.Or(t.Index, math.MaxUint64), math.MaxInt64
	}
	return math.MaxUint64, t.Time.UnixMilli()
}

// Replay brings a Machine to the state of a target.
type Replay struct {
	Catalog *Catalog
	Target  Target
	// Machine has to be empty. It must not be used after an error.
	Machine cluster.Machine
	// Skip names entries that are left out, in addition to those that the cluster has skipped.
	Skip []string
	// Reading is called before a base of size bytes is loaded, and returns the reader that is used instead of r.
	Reading func(base Info, r io.Reader, size int64) io.Reader
	// Applied is called after each entry, and Warn for each damaged file.
	Applied func(index uint64)
	Warn    func(error)
}

// Result describes the state that Run has reached.
type Result struct {
	Base  Info      // the zero value if the archive was applied from the first entry on
	Index uint64    // of the last entry
	Time  time.Time // its timestamp
}

// Run loads the newest undamaged base that is not after the target, and applies the entries from there up to the target. It returns
// an error if one of them is missing or damaged, and if the archive ends before the target.
func (r *Replay) Run(ctx context.Context) (Result, error) {
	for _, err := range r.Catalog.damaged {
		r.Warn(err)
	}
	base := r.loadBase(ctx)
	result := Result{Base: base, Index: base.Index}
	if err := ctx.Err(); err != nil {
		return result, err
	}
	entries, err := archive.NewReader(r.Catalog.Cluster, r.Catalog.dirs, base.Index+1, r.Warn)
	if err != nil {
		return result, err
	}
	defer entries.Close()
	if base.Groups > 0 && r.Target.Index != base.Index {
		if _, err := entries.Next(); !errors.Is(err, io.EOF) || r.Target != (Target{}) {
			return result, fmt.Errorf("the cluster was spread, so no archive continues its backup %s: load that file with "+
				"`redraft --restore FILE`. For a time at which the cluster was not spread, name only the archive with --from", base.Path)
		}
	}
	result.Index, err = r.apply(ctx, entries, base.Index)
	result.Time = time.UnixMilli(r.Machine.Clock()).UTC()
	return result, r.explain(result, err)
}

// loadBase loads a base. It returns the zero value if there is none that fits.
func (r *Replay) loadBase(ctx context.Context) Info {
	index, timestamp := r.Target.limits()
	for _, base := range r.Catalog.bases {
		if base.Index > index || base.Time.UnixMilli() > timestamp {
			continue
		}
		err := r.load(ctx, base)
		if err == nil || ctx.Err() != nil {
			return base
		}
		r.Warn(fmt.Errorf("%s: %w", base.Path, err))
	}
	return Info{}
}

func (r *Replay) load(ctx context.Context, base Info) error {
	f, err := os.Open(base.Path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	about, err := f.Stat()
	if err != nil {
		return err
	}
	return r.Machine.Restore(r.Reading(base, cancelable{f, ctx}, about.Size()))
}

// apply applies the entries after the one at last, and returns the index of the last one that it has applied. It returns io.EOF if
// the archive ends before the target is known to be reached.
func (r *Replay) apply(ctx context.Context, entries *archive.Reader, last uint64) (uint64, error) {
	index, timestamp := r.Target.limits()
	skipped := slices.Concat(entries.Skipped(), r.Skip)
	for last < index && ctx.Err() == nil {
		e, err := entries.Next()
		if err != nil {
			return last, err
		}
		if late, err := cluster.ApplyArchived(r.Machine, e, skipped, timestamp); late || err != nil {
			return last, err
		}
		last = e.Index
		r.Applied(last)
	}
	return last, ctx.Err()
}

// explain turns the error of apply into one that says what to do.
func (r *Replay) explain(reached Result, err error) error {
	at := fmt.Sprintf("entry %d of %s", reached.Index, reached.Time.Format(TimeLayout))
	switch ended := errors.Is(err, io.EOF); {
	case errors.Is(err, context.Canceled):
		return err
	case r.Machine.Clock() == 0 && err == nil:
		return errors.New("the target is before the first write of the cluster: choose a later one, and check the zone of a time")
	case reached.Index == 0:
		if ended {
			err = errors.New("there are no entries")
		}
		return fmt.Errorf("no undamaged backup is old enough for the target, and the archive does not begin with the cluster: %w. "+
			"The files are of cluster %s", err, r.Catalog.describe())
	case err == nil || ended && r.Target == Target{}:
		return nil
	case ended:
		return fmt.Errorf("the archive ends with %s, before the target: add the archives of other nodes with --from, "+
			"or use --to-latest to get all that is there", at)
	}
	return fmt.Errorf("%w. The last state before that is %s: add the archives of other nodes with --from, or use --to-index %d",
		err, at, reached.Index)
}
