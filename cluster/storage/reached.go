package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/panics"
)

const (
	// reachedFile holds an 8-byte index followed by its checksum, both little-endian.
	reachedFile = "reached"
	// reachedInterval is the shortest time between two writes of the file.
	reachedInterval = time.Second
)

// reachedMark records on disk how far the log has reached. Entries missing at the end of a log look like a batch that a crash has torn; the
// mark proves that they existed, unless they were written in the last second.
//
// An index is on disk before it is noted, and the mark is lowered before the log is truncated. So the log never ends before the mark, no
// matter when a crash happens. A reachedMark without a file, such as the zero value, does nothing.
type reachedMark struct {
	index atomic.Uint64 // the last index that was noted
	timed atomic.Bool   // a timer is pending that will write the index
	fatal func(error)   // called if that timer's function panics

	mu      sync.Mutex    // guards the rest
	file    fileutil.File // nil: there is no mark
	written uint64
}

// openReached opens the mark of the log in dir, which ends at lastIndex. If there is no room for a new mark, the log works without one.
func openReached(disk fileutil.Disk, dir string, lastIndex uint64) (*reachedMark, error) {
	path := filepath.Join(dir, reachedFile)
	file, err := disk.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	r := &reachedMark{file: file, written: ^uint64(0)}
	r.index.Store(lastIndex)
	if err := r.write(); err != nil {
		_ = file.Close()
		return &reachedMark{}, disk.Remove(path)
	}
	return r, disk.Sync(dir)
}

// note records that the entry at index is on disk. It does not wait for the mark to be written. If that write fails, the old mark stays,
// and is still correct.
func (r *reachedMark) note(index uint64) {
	r.index.Store(index)
	if r.timed.CompareAndSwap(false, true) {
		time.AfterFunc(reachedInterval, panics.Guard(r.fatal, func() {
			r.timed.Store(false)
			_ = r.write()
		}))
	}
}

// retreat lowers the mark to an index, before the log is truncated to it. It returns when the mark is on disk.
func (r *reachedMark) retreat(index uint64) error {
	r.index.Store(index)
	return r.write()
}

// write makes the mark durable.
func (r *reachedMark) write() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	index := r.index.Load()
	if r.file == nil || index == r.written {
		return nil
	}
	b := binary.LittleEndian.AppendUint64(nil, index)
	if _, err := r.file.WriteAt(binary.LittleEndian.AppendUint32(b, entry.Checksum(b)), 0); err != nil {
		return err
	}
	if err := r.file.Sync(); err != nil {
		return err
	}
	r.written = index
	return nil
}

// close writes the mark one last time, and closes the file.
func (r *reachedMark) close() {
	_ = r.write() // if this fails, the old mark is still correct
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file != nil {
		_ = r.file.Close() // everything that matters was synced
		r.file = nil
	}
}

// readReached returns how far the log in dir is known to have reached: 0 if there is no mark, or if the mark itself is damaged.
func readReached(dir string) (uint64, error) {
	b, err := os.ReadFile(filepath.Join(dir, reachedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.EIO) {
		return 0, err
	}
	if len(b) != 8+entry.ChecksumSize || entry.Checksum(b[:8]) != binary.LittleEndian.Uint32(b[8:]) {
		return 0, nil
	}
	return binary.LittleEndian.Uint64(b), nil
}
