package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// LinkOn creates hard links in the target directory to the segments that hold the committed entries first to last. Existing links are kept.
// A Reader can read the entries there whatever happens to the log, because a segment only grows until it is removed as a whole.
func LinkOn(disk fileutil.Disk, from, to string, first, last uint64) error {
	files, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	var begin, newest uint64 // the first index and the id of the segment that has the entry first; see Reader
	for _, f := range files {
		if base, id, ok := parseName(f.Name()); ok && base <= first && id >= newest {
			begin, newest = base, id
		}
	}
	if begin == 0 {
		return errors.New("the log no longer has the entries")
	}
	for _, f := range files {
		if base, id, ok := parseName(f.Name()); !ok || id < newest || base > last {
			continue
		}
		if err := disk.Link(filepath.Join(from, f.Name()), filepath.Join(to, f.Name())); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}
