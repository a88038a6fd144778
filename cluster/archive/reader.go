package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sort"
)

// Reader reads the entries of a cluster in order, from the archive files in one or more directories. If a file is damaged, the Reader
// continues with another file that has the entry. Nodes may write to the directories meanwhile. Only one goroutine may use a Reader.
type Reader struct {
	cluster string
	dirs    []string
	warn    func(error)

	files  []File          // ordered by their first index
	used   map[string]bool // the paths of the files that have been tried; no file is opened twice
	next   uint64
	damage error // the error from a complete file that should have had the entry at index next

	current File
	file    *os.File // nil between two files
	decoder *Decoder
}

// NewReader returns a Reader that begins with the entry at firstIndex. It ignores the files of other clusters. warn is called for each
// file that is damaged. The caller must call Close.
func NewReader(cluster string, dirs []string, firstIndex uint64, warn func(error)) (*Reader, error) {
	files, err := List(dirs...)
	if err != nil {
		return nil, err
	}
	return &Reader{cluster: cluster, dirs: dirs, warn: warn, files: files, used: map[string]bool{}, next: firstIndex}, nil
}

// Skipped returns the names of the entries that the cluster has skipped. It takes them from the file with the highest index. That file
// agrees with the majority, because a node that treats an entry differently drops its data.
func (r *Reader) Skipped() []string {
	var skipped []string
	var highest uint64
	for _, f := range slices.Backward(r.files) {
		end := max(f.First, f.Last)
		if end < highest {
			continue
		}
		h, err := f.Header()
		if err != nil || h.Cluster != r.cluster {
			continue
		}
		if end > highest || len(h.Skipped) > len(skipped) {
			skipped, highest = h.Skipped, end
		}
	}
	return skipped
}

// Next returns the next entry. It returns io.EOF at the end of the archive, and another error if the entry is damaged in all
// files, or is missing while there are later ones.
func (r *Reader) Next() (Entry, error) {
	for {
		if r.file == nil {
			if err := r.openNext(); err != nil {
				return Entry{}, err
			}
		}
		e, err := r.decoder.Next()
		switch {
		case err != nil:
			r.leave(err)
		case e.Index == r.next:
			r.next++
			r.damage = nil
			return e, nil
		}
	}
}

// leave closes the current file after its decoder has returned err.
func (r *Reader) leave(err error) {
	r.Close()
	if errors.Is(err, io.EOF) {
		if r.decoder.next > r.current.Last {
			return
		}
		err = r.decoder.fail(errCut)
	}
	r.noteDamage(r.current, fmt.Errorf("%s: %w", r.current.Path, err))
}

// noteDamage reports what is wrong with a file. It is normal for a partial file to be cut short: its node is writing, or has crashed.
func (r *Reader) noteDamage(f File, err error) {
	if f.Last == 0 && errors.Is(err, errCut) {
		return
	}
	r.warn(err)
	if f.Last >= r.next {
		r.damage = err
	}
}

// openNext opens a file that may have the entry at r.next. Before it gives up, it lists the files again: a node may have completed
// its partial file, which changes the name.
func (r *Reader) openNext() (err error) {
	if r.openListed() {
		return nil
	}
	r.files, err = List(r.dirs...)
	if err != nil || r.openListed() {
		return err
	}
	if r.damage != nil {
		return fmt.Errorf("no file has an undamaged copy of entry %d: %w", r.next, r.damage)
	}
	for _, f := range r.files[r.firstAfterNext():] {
		h, err := f.Header()
		isOurs := err == nil && h.Cluster == r.cluster
		mayBeOurs := err != nil && f.Last != 0 // a complete file whose header cannot be read
		if isOurs || mayBeOurs {
			return fmt.Errorf("the archive has a gap: no file has the entries from %d to %d", r.next, f.First-1)
		}
	}
	return io.EOF
}

// firstAfterNext returns the position in r.files of the first file that begins after r.next.
func (r *Reader) firstAfterNext() int {
	return sort.Search(len(r.files), func(i int) bool { return r.files[i].First > r.next })
}

// openListed opens the unused file that begins closest to r.next and may have that entry. It reports whether it has opened a file.
func (r *Reader) openListed() bool {
	for _, f := range slices.Backward(r.files[:r.firstAfterNext()]) {
		if (f.Last != 0 && f.Last < r.next) || r.used[f.Path] {
			continue
		}
		r.used[f.Path] = true
		file, d, err := f.open()
		switch {
		case f.Last == 0 && errors.Is(err, fs.ErrNotExist): // a partial file that has been completed or removed since it was listed
		case err != nil:
			r.noteDamage(f, err)
		case d.Cluster != r.cluster:
			_ = file.Close() // it was only read
		default:
			r.current, r.file, r.decoder = f, file, d
			return true
		}
	}
	return false
}

// Close closes the file that is being read.
func (r *Reader) Close() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
		r.file = nil
	}
}
