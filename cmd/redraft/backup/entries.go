package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/archive"
)

// groupReader reads the files of one group. It takes each entry from a node's own files if it can, and otherwise from an archive.
type groupReader struct {
	ctx       context.Context
	files     *groupFiles
	warn      func(error)
	histories []*openHistory
	bases     []Info // from the archive and the histories, newest first

	archive     entryReader // nil until it is needed
	archiveNext uint64      // the index of the entry that archive returns next
}

// An entryReader reads consecutive entries from an archive in directories or in a bucket.
type entryReader interface {
	Next() (archive.Entry, error)
	Skipped() []string
	Close()
}

// openHistory is a cluster.History, that is, a node's directory with snapshots and a log. The log is opened when it is first needed.
type openHistory struct {
	cluster.History
	log *cluster.HistoryLog
	err error // the error from opening or reading the log; once it is set, the log is not read again
}

// isStores reports whether h consists of the live stores of a group, as opposed to the files kept to undo flushes.
func (h *openHistory) isStores() bool { return !h.Current.IsZero() }

func (h *openHistory) open() {
	if h.log == nil && h.err == nil {
		h.log, h.err = cluster.OpenHistoryLog(h.History)
	}
}

// read returns an entry. ok is false if h does not have the entry, or if h.err is set.
func (h *openHistory) read(index uint64) (e archive.Entry, ok bool) {
	if index < h.First || index > h.Last {
		return e, false
	}
	h.open()
	if h.err == nil {
		e, h.err = h.log.Read(index)
	}
	return e, h.err == nil
}

// newGroupReader returns a reader for a group's files. It rereads the histories, because their nodes may have moved on. The caller must
// call close.
func newGroupReader(ctx context.Context, files *groupFiles, warn func(error)) *groupReader {
	r := &groupReader{ctx: ctx, files: files, warn: warn, bases: slices.Clone(files.bases)}
	for _, found := range files.histories {
		h := &openHistory{History: found}
		if h.isStores() {
			if reread, err := cluster.ReadHistory(h.Dir); err == nil && reread.Cluster == h.Cluster {
				h.History = reread
			}
			h.open() // open it right away, because the node may truncate its log while we load a snapshot
		}
		r.histories = append(r.histories, h)
		r.addSnapshots(h.History)
	}
	slices.SortStableFunc(r.bases, func(a, b Info) int { return cmp.Or(cmp.Compare(b.Index, a.Index), b.Time.Compare(a.Time)) })
	return r
}

func (r *groupReader) addSnapshots(h cluster.History) {
	snapshots, err := cluster.HistorySnapshots(h)
	if err != nil {
		r.warn(err)
	}
	for _, s := range snapshots {
		if info, err := readInfo(filepath.Join(h.Dir, s.Path), r.files.name); err == nil {
			info.Index = s.Index
			r.bases = append(r.bases, info)
		} else if !errors.Is(err, fs.ErrNotExist) {
			r.warn(err)
		}
	}
}

// read returns an entry, or io.EOF if all files end before it. It is fastest for ascending indexes.
func (r *groupReader) read(index uint64) (archive.Entry, error) {
	for _, h := range r.histories {
		if e, ok := h.read(index); ok {
			return e, nil
		}
	}
	if err := r.seekArchive(index); err != nil {
		return archive.Entry{}, err
	}
	e, err := r.archive.Next()
	if err == nil {
		r.archiveNext++
	} else if errors.Is(err, io.EOF) {
		err = r.whyMissing(index)
	}
	return e, err
}

// whyMissing returns why no history has an entry: io.EOF if they all end before it.
func (r *groupReader) whyMissing(index uint64) error {
	err := io.EOF
	for _, h := range r.histories {
		switch {
		case index < h.First:
			err = fmt.Errorf("the log no longer has entry %d", index)
		case index <= h.Last:
			return fmt.Errorf("entry %d in %s: %v", index, h.Dir, h.err) // no %w, so that callers cannot mistake it for io.EOF
		}
	}
	return err
}

func (r *groupReader) seekArchive(index uint64) error {
	if r.archive != nil {
		if r.archiveNext == index {
			return nil
		}
		r.archive.Close()
		r.archive = nil
	}
	opened, err := r.openArchive(index)
	if err != nil {
		return err
	}
	r.archive = opened
	r.archiveNext = index
	return nil
}

func (r *groupReader) openArchive(index uint64) (entryReader, error) {
	if r.files.source != nil {
		return r.files.source.NewReader(r.ctx, index, r.warn), nil
	}
	return archive.NewReader(r.files.name, r.files.dirs, index, r.warn)
}

// skipped returns the names of the entries that the group has skipped. nextIndex is the index of the entry that will be read next.
func (r *groupReader) skipped(nextIndex uint64) ([]string, error) {
	if err := r.seekArchive(nextIndex); err != nil {
		return nil, err
	}
	names := r.archive.Skipped()
	if len(r.histories) > 0 { // use the history that reaches furthest, because it agrees with the majority
		names = append(names, slices.MaxFunc(r.histories, func(a, b *openHistory) int { return cmp.Compare(a.Last, b.Last) }).Skipped...)
	}
	return names, nil
}

// reach returns a time, in ms since the epoch, up to which the group had no entries after lastIndex. It returns 0 if no such time is known.
func (r *groupReader) reach(lastIndex uint64) (timestamp int64) {
	for _, recorded := range r.files.reaches {
		if recorded.Index <= lastIndex {
			timestamp = max(timestamp, recorded.Time)
		}
	}
	for _, h := range r.histories {
		if h.isStores() {
			timestamp = max(timestamp, h.Current.UnixMilli())
		}
	}
	return timestamp
}

func (r *groupReader) close() {
	for _, h := range r.histories {
		if h.log != nil {
			h.log.Close()
		}
	}
	if r.archive != nil {
		r.archive.Close()
	}
}
