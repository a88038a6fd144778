package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// A Catalog lists the files from which states of one cluster can be rebuilt.
type Catalog struct {
	Cluster string
	groups  map[int]*groupFiles // by number; there is always group 0
	damaged []error             // errors of files with an unreadable header, which may belong to any cluster
	access  *Access             // opens the bases
	bucket  *bucketFiles        // nil unless the files are a branch in a bucket
}

// openBase returns the decrypted content of a base, and an upper bound of its size. The reader fails when ctx ends.
func (c *Catalog) openBase(ctx context.Context, base Info) (io.ReadCloser, int64, error) {
	if c.bucket != nil {
		return c.bucket.open(ctx, base)
	}
	return c.access.Open(ctx, base.Path)
}

// groupFiles are the files of one group.
type groupFiles struct {
	name      string   // see logName
	bases     []Info   // base backups; for group 0, also ordinary backups
	dirs      []string // the directories that contain archive files
	reaches   []reach
	histories []cluster.History
	source    *bucket.Source // if it is set, all entries come from there
}

// Find looks for backups and archives. Each path is a backup, or a directory that is searched recursively. If the files come from several
// clusters, id must name one of those clusters; otherwise it may be empty.
func Find(paths []string, id string) (*Catalog, error) {
	return new(Access).Find(context.Background(), paths, id, false)
}

// FindWithNodes is like Find, but also uses the data directories of nodes, which may be running.
func FindWithNodes(paths []string, id string) (*Catalog, error) {
	return new(Access).Find(context.Background(), paths, id, true)
}

// Find is like the function Find, or like FindWithNodes if withNodes is set. A path may also be an s3:// URL, and backups may be
// encrypted. The catalog keeps using a.
func (a *Access) Find(ctx context.Context, paths []string, id string, withNodes bool) (*Catalog, error) {
	if err := a.Check(""); err != nil {
		return nil, err
	}
	return (&finder{ctx: ctx, access: a, nodes: withNodes}).find(paths, id)
}

// finder collects the files that Find comes across.
type finder struct {
	ctx      context.Context
	access   *Access
	nodes    bool                // see FindWithNodes
	catalogs map[string]*Catalog // by the id of the cluster
	damaged  []error             // see Catalog
	locked   []lockedFile
}

// filesOf returns the files of the group whose logName is name.
func (f *finder) filesOf(name string) *groupFiles {
	id, group := parseLogName(name)
	if f.catalogs[id] == nil {
		f.catalogs[id] = &Catalog{Cluster: id, groups: map[int]*groupFiles{0: {name: id}}, access: f.access}
	}
	groups := f.catalogs[id].groups
	if groups[group] == nil {
		groups[group] = &groupFiles{name: name}
	}
	return groups[group]
}

// walk records the files at and below a path.
func (f *finder) walk(path string) error {
	if objects.IsURL(path) {
		return f.addBackup(path, true)
	}
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	return filepath.WalkDir(path, func(file string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist): // a running node has removed it
			return nil
		case err != nil:
			return err
		case !d.IsDir():
			return f.add(file, file == path)
		case d.Name() == "lost+found": // at the top of a file system; only root can read it
			return fs.SkipDir
		case f.nodes && file != path && isSetAside(d.Name()):
			return fs.SkipDir
		}
		return nil
	})
}

// isSetAside reports whether a directory name, such as group-0.damaged-TIME, marks stores that a node has set aside and no longer uses.
func isSetAside(name string) bool {
	stores, _, marked := strings.Cut(name, ".")
	return marked && (stores == "raft" || strings.HasPrefix(stores, groupDirPrefix))
}

func (f *finder) find(paths []string, id string) (*Catalog, error) {
	f.catalogs = map[string]*Catalog{}
	for _, path := range paths {
		if err := f.walk(path); err != nil {
			return nil, err
		}
	}
	ids := slices.Sorted(maps.Keys(f.catalogs))
	if id == "" && len(ids) == 1 {
		id = ids[0]
	}
	c := f.catalogs[id]
	switch {
	case c != nil:
		c.damaged = f.damaged
		if err := c.checkLocked(f.locked); err != nil {
			return nil, err
		}
		return c, nil
	case len(ids) == 0 && len(f.locked) > 0:
		return nil, f.locked[0].err
	case len(ids) == 0 && len(f.damaged) > 0:
		return nil, fmt.Errorf("all backups and archives are damaged, for example %w", f.damaged[0])
	case len(ids) == 0 && f.nodes:
		return nil, fmt.Errorf("%s has no files of a node, and no archive: name the directory that CONFIG GET dir shows. "+
			"A node of an earlier version has to be upgraded first", strings.Join(paths, ", "))
	case len(ids) == 0:
		return nil, fmt.Errorf("there is no backup and no archive in %s", strings.Join(paths, ", "))
	}
	for i, id := range ids {
		ids[i] = f.catalogs[id].describe()
	}
	return nil, fmt.Errorf("choose one of these clusters with --cluster, which needs the full id: %s", strings.Join(ids, "; "))
}

// IsArchiveFile reports whether path is named like an archive file that holds entries.
func IsArchiveFile(path string) bool {
	_, ok := archive.ParseName(path)
	return ok
}

// addEntries records a file of an archive.
func (f *finder) addEntries(file archive.File) error {
	h, err := file.Header()
	if errors.Is(err, fs.ErrPermission) {
		return err
	}
	if err == nil {
		if c, dir := f.filesOf(h.Cluster), filepath.Dir(file.Path); !slices.Contains(c.dirs, dir) {
			c.dirs = append(c.dirs, dir)
		}
	} else if file.Last != 0 { // skip a partial file: it may be empty or renamed, and the archive's Reader reports any damage
		f.noteDamage(err)
	}
	return nil
}

// addHistory records a group's live stores, or the files that a node keeps to undo flushes.
func (f *finder) addHistory(dir string) error {
	h, err := cluster.ReadHistory(dir)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return err
	case err != nil:
		f.noteDamage(err)
	default:
		g := f.filesOf(logName(h.Cluster, h.Group))
		g.histories = append(g.histories, h)
		if h.Damage != nil {
			f.noteDamage(h.Damage)
		}
	}
	return nil
}

// noteDamage records the error of a file, unless a running node has deleted the file.
func (f *finder) noteDamage(err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		f.damaged = append(f.damaged, err)
	}
}

// add records a file. named is true if the user gave the file's own path, in which case the file must be a backup.
func (f *finder) add(path string, named bool) error {
	file, isEntries := archive.ParseName(path)
	switch {
	case named || strings.HasSuffix(strings.TrimSuffix(path, encryption.Suffix), ".rdb"):
		return f.addBackup(path, named)
	case bucket.IsSegmentName(filepath.Base(path)): // ignoring it would restore only the base backups
		return fmt.Errorf("%s is a copy from the archive in a bucket, which only an object store can serve: upload the copy, and name its "+
			"s3:// URL", path)
	case isEntries:
		return f.addEntries(file)
	case f.nodes && filepath.Base(path) == cluster.HistoryFile:
		return f.addHistory(filepath.Dir(path))
	case strings.HasSuffix(path, reachSuffix):
		if r, ok := readReach(path); ok {
			g := f.filesOf(r.Log)
			g.reaches = append(g.reaches, r)
		}
	}
	return nil
}

// addBackup is like add, but for an RDB file.
func (f *finder) addBackup(path string, named bool) error {
	info, err := f.access.readInfo(f.ctx, path)
	if info.exported {
		if named {
			return fmt.Errorf("%s is an export, which no archive continues: use `redraft import`, or `redraft --restore FILE`", path)
		}
	} else if err == nil {
		c := f.filesOf(info.Cluster)
		c.bases = append(c.bases, info)
	} else if named && errors.Is(err, errNoBackup) {
		return fmt.Errorf("%w: name the directory of an archive, or load a dump.rdb with `redraft --restore FILE`", err)
	} else if named || errors.Is(err, fs.ErrPermission) || errors.Is(err, errIdentity) {
		return err
	} else if isLocked(err) {
		f.addLocked(path, err)
	} else if kind, _, _ := strings.Cut(filepath.Base(path), "-"); kind == kindBackup || kind == kindBase {
		f.noteDamage(err)
	}
	return nil
}

// Damaged returns the errors of the files that were left out. A Rebuild reports them itself, through Warn.
func (c *Catalog) Damaged() []error { return c.damaged }

// describe returns the cluster's id, with details that help to distinguish the cluster from others.
func (c *Catalog) describe() string {
	bases := c.groups[0].bases
	if nodes := c.groups[0].histories; len(nodes) > 0 {
		return fmt.Sprintf("%s (%s)", c.Cluster, nodes[0].Dir)
	}
	if len(bases) == 0 {
		return c.Cluster + " (no backups, or no key for them)"
	}
	byTime := func(a, b Info) int { return a.Time.Compare(b.Time) }
	return fmt.Sprintf("%s (backups from %s to %s)", c.Cluster,
		slices.MinFunc(bases, byTime).Time.Format(TimeLayout), slices.MaxFunc(bases, byTime).Time.Format(TimeLayout))
}

// hasLogsOfGroups reports whether there are per-group archives or node files, which supersede the backup of a sharded cluster.
func (c *Catalog) hasLogsOfGroups() bool { return len(c.groups) > 1 || len(c.groups[0].histories) > 0 }
