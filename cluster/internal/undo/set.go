package undo

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// A set is a directory with links to one snapshot, and to the log from that snapshot up to the set's last flush. AppliedFile is written
// last and removed first, so a set without it is unfinished.
type set struct {
	disk    fileutil.Disk
	dir     string
	applied Applied
	flushes int
	recent  []Flush // its last flushes, at most maxListed; the slice is replaced, and never changed
	newest  int64   // the timestamp of the last flush
	bytes   int64   // the disk space that it takes; see measure
}

// linkSnapshot hard-links a snapshot file into the set. path is relative to storesDir, the directory of the group's stores.
func (s *set) linkSnapshot(storesDir, path string) error {
	dir := filepath.Dir(filepath.Join(s.dir, path))
	if err := s.disk.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := s.disk.Link(filepath.Join(storesDir, path), filepath.Join(s.dir, path)); err != nil {
		return err
	}
	return s.disk.Sync(dir)
}

// record adds flushes to the set, which must already hold their entries. skipped names the entries that the group has skipped.
func (s *set) record(flushes []Flush, skipped []string) error {
	var lines []byte
	for _, f := range flushes {
		line, err := json.Marshal(f)
		if err != nil {
			return err
		}
		lines = append(append(lines, line...), '\n')
	}
	file, err := s.disk.OpenFile(filepath.Join(s.dir, flushesFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	last := flushes[len(flushes)-1]
	applied := s.applied
	applied.Last = last.Index
	applied.Skipped = skipped
	if err := s.disk.WriteFile(filepath.Join(s.dir, AppliedFile), applied.encode()); err != nil {
		return err
	}
	s.applied = applied
	s.flushes += len(flushes)
	s.remember(flushes)
	s.newest = last.Time
	return nil
}

// remember adds flushes to s.recent.
func (s *set) remember(flushes []Flush) {
	s.recent = slices.Concat(s.recent, flushes[max(0, len(flushes)-maxListed):])
	s.recent = s.recent[max(0, len(s.recent)-maxListed):]
}

func (s *set) remove() error {
	if err := s.disk.Remove(filepath.Join(s.dir, AppliedFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return s.disk.RemoveAll(s.dir)
}

// measure finds out how much space each set takes. The sets must be ordered from old to new. A file that the node itself still uses does
// not count. A file that several sets share counts towards the newest, which is removed last.
func measure(sets []*set) {
	type file struct {
		owner        *set
		bytes        int64
		links, found uint64
	}
	files := map[uint64]file{} // by inode
	for _, s := range sets {
		s.bytes = 0
		_ = filepath.Walk(s.dir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil && !info.IsDir() { // files that cannot be read are not counted
				stat := info.Sys().(*syscall.Stat_t)
				files[stat.Ino] = file{s, info.Size(), uint64(stat.Nlink), files[stat.Ino].found + 1}
			}
			return nil
		})
	}
	for _, f := range files {
		if f.found >= f.links {
			f.owner.bytes += f.bytes
		}
	}
}
