package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// LinkOn creates hard links in toDir to the segments in fromDir that hold the committed entries from firstIndex through lastIndex. Existing
// links are kept. A Reader can read the entries there whatever happens to the log, because a segment only grows until it is removed as a
// whole.
func LinkOn(disk fileutil.Disk, fromDir, toDir string, firstIndex, lastIndex uint64) error {
	files, err := os.ReadDir(fromDir)
	if err != nil {
		return err
	}
	var begin, newest uint64 // the base index and the id of the segment that has the entry at firstIndex; see Reader
	for _, f := range files {
		if base, id, ok := parseName(f.Name()); ok && base <= firstIndex && id >= newest {
			begin, newest = base, id
		}
	}
	if begin == 0 {
		return errors.New("the log no longer has the entries")
	}
	for _, f := range files {
		if base, id, ok := parseName(f.Name()); !ok || id < newest || base > lastIndex {
			continue
		}
		if err := disk.Link(filepath.Join(fromDir, f.Name()), filepath.Join(toDir, f.Name())); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}
