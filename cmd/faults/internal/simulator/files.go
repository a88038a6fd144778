package simulator

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/snapshot"
)

// This file checks the files that only a restore would read.

// checkFiles returns an error if a member has a damaged backup or archive, or if two archives disagree. The nodes must have stopped.
func (w *world) checkFiles() (violations error) {
	archived := archivedEntries{paths: &w.paths, sums: map[archivedPlace][2]uint64{}}
	for _, n := range w.Nodes {
		m := machineOf(n)
		backups := slices.Concat(m.glob("backups/*.rdb"), m.glob("archive/*/*.rdb"), m.glob("archive/*/group-*/*.rdb"))
		if !m.harmed.Load() { // skip dump.rdb on a harmed machine: it is a link to the snapshot, which may have been damaged
			backups = append(backups, m.glob("data/dump.rdb")...)
		}
		for _, path := range backups {
			violations = errors.Join(violations, verifyBackup(path))
			if filepath.Base(path) != "dump.rdb" {
				w.paths.add(pathBackup)
			}
		}
		for _, dir := range m.glob("archive/*") {
			violations = errors.Join(violations, archived.add(dir, filepath.Base(dir), pathArchives))
		}
		for _, dir := range m.glob("archive/*/group-*") {
			cluster := filepath.Base(filepath.Dir(dir)) + "/" + strings.TrimPrefix(filepath.Base(dir), "group-")
			violations = errors.Join(violations, archived.add(dir, cluster, pathGroupArchives))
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

// archivedEntries holds the term and the checksum of each entry that some archive has.
type archivedEntries struct {
	sums  map[archivedPlace][2]uint64
	paths *paths
}

type archivedPlace struct {
	cluster string // the cluster ID, which is different for each group
	index   uint64
}

// add reads one node's archive of a group, which may have gaps. It returns an error if a file is damaged, or if an entry differs from the
// same entry in another archive. For each entry that matches another archive's, it counts rarePath in a.paths.
func (a archivedEntries) add(dir, cluster, rarePath string) (violations error) {
	files, err := archive.List(dir)
	if err != nil {
		return err
	}
	lastIndex := uint64(0)
	for _, file := range files {
		if file.First <= lastIndex {
			continue
		}
		r, err := archive.NewReader(cluster, []string{dir}, file.First, func(err error) { violations = errors.Join(violations, err) })
		if err != nil {
			return err
		}
		for e, err := r.Next(); err == nil; e, err = r.Next() {
			lastIndex = e.Index
			place := archivedPlace{cluster, e.Index}
			sum := [2]uint64{e.Term, uint64(crc32.ChecksumIEEE(e.Data))}
			other, seen := a.sums[place]
			if seen && other != sum {
				r.Close()
				return fmt.Errorf("%s: entry %d is not the one that another node has archived", dir, e.Index)
			}
			if seen {
				a.paths.add(rarePath)
			}
			a.sums[place] = sum
		}
		r.Close()
	}
	return violations
}
