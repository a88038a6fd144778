package simulator

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/snapshot"
)

// This file checks the files that only a restore would read.

// checkFiles returns an error if a member has a damaged backup or archive, or if two archives disagree. The nodes must have ended.
func (w *world) checkFiles() (violations error) {
	archived := archivedEntries{}
	for _, n := range w.Nodes {
		m := machineOf(n)
		backups := m.glob("backups/*.rdb")
		if !m.harmed.Load() { // the damage may be in the snapshot, to which this is a link
			backups = append(backups, m.glob("data/dump.rdb")...)
		}
		for _, path := range backups {
			violations = errors.Join(violations, verifyBackup(path))
		}
		for _, dir := range m.glob("archive/*") {
			violations = errors.Join(violations, archived.add(dir))
		}
	}
	return violations
}

// glob returns the paths on the machine's disk that match a pattern.
func (m *machine) glob(pattern string) []string {
	paths, _ := filepath.Glob(filepath.Join(m.root, pattern)) // the patterns are valid
	return paths
}

func verifyBackup(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	if err := errors.Join(snapshot.Verify(f), f.Close()); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// archivedEntries has the term and the checksum of each entry that some archive has.
type archivedEntries map[archivedPlace][2]uint64

type archivedPlace struct {
	cluster string // each group has an id of its own
	index   uint64
}

// add reads one node's archive of a group, which may have gaps.
func (a archivedEntries) add(dir string) (violations error) {
	files, err := archive.List(dir)
	if err != nil {
		return err
	}
	cluster, last := filepath.Base(dir), uint64(0)
	for _, file := range files {
		if file.First <= last {
			continue
		}
		r, err := archive.NewReader(cluster, []string{dir}, file.First, func(err error) { violations = errors.Join(violations, err) })
		if err != nil {
			return err
		}
		for e, err := r.Next(); err == nil; e, err = r.Next() {
			last = e.Index
			place, sum := archivedPlace{cluster, e.Index}, [2]uint64{e.Term, uint64(crc32.ChecksumIEEE(e.Data))}
			if other, ok := a[place]; ok && other != sum {
				r.Close()
				return fmt.Errorf("%s: entry %d is not the one that another node has archived", dir, e.Index)
			}
			a[place] = sum
		}
		r.Close()
	}
	return violations
}
