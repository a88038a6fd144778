package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

const (
	completeSuffix = ".entries"
	partialSuffix  = ".partial"
)

// File is a file of an archive, as its name describes it.
type File struct {
	Path  string
	First uint64
	Last  uint64 // 0 for a partial file, whose name does not say where it ends
}

func completeName(first, last uint64) string {
	return fmt.Sprintf("%020d-%020d%s", first, last, completeSuffix)
}

func partialName(first uint64, node string) string {
	return fmt.Sprintf("%020d-%s%s", first, url.PathEscape(node), partialSuffix)
}

// ParseName describes the file at path. ok is false if the name is not the name of an archive file.
func ParseName(path string) (f File, ok bool) {
	first, rest, _ := strings.Cut(filepath.Base(path), "-")
	f.Path = path
	var err error
	f.First, err = strconv.ParseUint(first, 10, 64)
	if err != nil || f.First == 0 {
		return f, false
	}
	last, complete := strings.CutSuffix(rest, completeSuffix)
	if !complete {
		return f, strings.HasSuffix(rest, partialSuffix)
	}
	f.Last, err = strconv.ParseUint(last, 10, 64)
	return f, err == nil && f.Last >= f.First
}

// List returns the archive files in dirs, ordered by their first index. It does not read them.
func List(dirs ...string) ([]File, error) {
	var files []File
	for _, dir := range dirs {
		names, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if f, ok := ParseName(filepath.Join(dir, name.Name())); ok && !name.IsDir() {
				files = append(files, f)
			}
		}
	}
	slices.SortStableFunc(files, func(a, b File) int { return cmp.Compare(a.First, b.First) })
	return files, nil
}

// Header reads the header of the file. It returns an error if the header is damaged, or contradicts the name.
func (f File) Header() (Header, error) {
	file, d, err := f.open()
	if err != nil {
		return Header{}, err
	}
	return d.Header, file.Close()
}

// open opens the file and reads its header.
func (f File) open() (*os.File, *Decoder, error) {
	file, err := os.Open(f.Path)
	if err != nil {
		return nil, nil, err
	}
	d, err := NewDecoder(file)
	if err == nil && d.First != f.First {
		err = fmt.Errorf("it begins with entry %d, and its name says otherwise", d.First)
	}
	if err != nil {
		_ = file.Close() // it was only read
		return nil, nil, fmt.Errorf("%s: %w", f.Path, err)
	}
	return file, d, nil
}

// PruneOn removes the files of a cluster in dir that have no entry after index. The name of a partial file does not say where it ends, so
// it is removed only if it was last modified before cutoff. The caller must choose a cutoff at which no entry after index had been applied.
// PruneOn returns the number of files that it has removed.
func PruneOn(disk fileutil.Disk, dir, cluster string, index uint64, cutoff time.Time) (removed int, err error) {
	files, err := List(dir)
	if err != nil {
		return 0, err
	}
	for _, f := range files {
		if f.First > index || f.Last > index {
			continue
		}
		info, err := os.Stat(f.Path)
		if err != nil {
			continue
		}
		if f.Last == 0 && !info.ModTime().Before(cutoff) { // a partial file that may have later entries
			continue
		}
		if h, err := f.Header(); err != nil || h.Cluster != cluster {
			continue // nothing proves that it belongs to this cluster
		}
		if err := disk.Remove(f.Path); err != nil && !errors.Is(err, fs.ErrNotExist) { // another node may have been faster
			return removed, err
		}
		removed++
	}
	return removed, nil
}
