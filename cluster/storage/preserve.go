package storage

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/liblog"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// copyBytes is how many bytes of entries Preserve copies at once, and the size of the segments that it copies them to.
const copyBytes = 1 << 20

// Preserve keeps the committed entries from firstIndex to lastIndex in another stores directory, dir, where OpenReader finds them. A later
// call for the same directory has to continue where this one ends.
//
// For a WAL log, Preserve only creates hard links. For a BoltDB log, it copies the entries in batches, calls proceed before it writes each
// batch, and gives up if proceed returns an error.
func (l *Log) Preserve(dir string, firstIndex, lastIndex uint64, proceed func() error) (err error) {
	dir = filepath.Join(dir, logDir)
	if err := l.disk.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if l.kind == BoltDB {
		err = l.copyEntries(dir, firstIndex, lastIndex, proceed)
	} else {
		err = wal.LinkOn(l.disk, l.dir, dir, firstIndex, lastIndex)
	}
	if err != nil {
		return err
	}
	return l.disk.Sync(dir)
}

// copyEntries appends entries to a log of the kind WAL in dir.
func (l *Log) copyEntries(dir string, first, last uint64, proceed func() error) (err error) {
	to, err := wal.Open(dir, wal.Options{
		Disk:         l.disk,
		Logger:       liblog.New(l.log, "raft.wal"),
		Fail:         func(err error) error { return err },
		SegmentBytes: func() int64 { return copyBytes },
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	for next := first; next <= last; {
		var batch []*raft.Log
		for size := 0; next <= last && size < copyBytes; next++ {
			e := new(raft.Log)
			if err := l.ReadCommitted(next, e); err != nil {
				return err
			}
			batch = append(batch, e)
			size += len(e.Data) + entryOverhead
		}
		if err := proceed(); err != nil {
			return err
		}
		if err := to.StoreLogs(batch); err != nil {
			return err
		}
	}
	return nil
}

// A Reader reads a log without changing it.
type Reader struct {
	io.Closer
	log entry.Reader
}

// OpenReader opens the log of the stores in dir. Another process may be writing to a log of the kind WAL: the Reader has the entries that
// were there when it was opened.
func OpenReader(dir string) (*Reader, error) {
	dir = filepath.Join(dir, logDir)
	if bolt, err := os.Open(filepath.Join(dir, boltLogFile)); err == nil {
		defer func() { _ = bolt.Close() }() // it was only read
		return openBoltReader(bolt)
	}
	log, err := wal.OpenReader(dir)
	if err != nil {
		return nil, err
	}
	return &Reader{log, log}, nil
}

func openBoltReader(file *os.File) (*Reader, error) {
	if syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil {
		return nil, errors.New("a log of the kind boltdb can be read only while its node is stopped")
	}
	defer func() { _ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) }() // closing is not enough; see readOnlyBoltLog.Close
	log, _, why, err := openDamagedBoltLog(file.Name())
	switch {
	case err != nil:
		return nil, err
	case log == nil:
		return nil, errors.New("the log is damaged: " + why)
	}
	return &Reader{log, log}, nil
}

// Read reads an entry, and verifies its checksum.
func (r *Reader) Read(index uint64, e *raft.Log) error { return readEntry(r.log, index, e, false) }
