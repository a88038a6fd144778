package wal

import (
	"fmt"
	"os"

	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// fileSystem is the file system that raft-wal uses. A failure to create, write or sync a file is fatal.
type fileSystem struct {
	types.VFS
	fail func(error) error
	list *listStore
}

// Create creates the file of a new segment. raft-wal has already added the segment to the list, so after a crash the list may have a
// segment without a file. Once the file is durable, Create records its name in the list as well. From then on, a missing file is damage.
func (s *fileSystem) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := s.VFS.Create(dir, name, size)
	if err != nil {
		return nil, s.fail(fmt.Errorf("creating %s for the log: %w", name, err))
	}
	err = f.Sync() // also syncs the directory
	if err == nil {
		err = s.list.SetStable([]byte(keyCreated), []byte(name))
	}
	if err != nil {
		_ = f.Close()
		return nil, s.fail(fmt.Errorf("creating %s for the log: %w", name, err))
	}
	return newSegmentFile(f, int64(size), newCommitMarks(s.list.marksKey, name), s.fail), nil
}

// OpenWriter opens the last segment. It syncs the directory, since the previous process may have crashed before the file's name was
// durable. raft-wal syncs the directory only for files that it has just created.
func (s *fileSystem) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := s.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err // if the file is missing, raft-wal creates it
	}
	if err := s.list.options.Disk.Sync(dir); err != nil {
		_ = f.Close()
		return nil, s.fail(fmt.Errorf("syncing the log's directory: %w", err))
	}
	size := int64(0)
	if file, ok := f.(interface{ Stat() (os.FileInfo, error) }); ok {
		if info, err := file.Stat(); err == nil {
			size = info.Size()
		}
	}
	return newSegmentFile(f, size, newCommitMarks(s.list.marksKey, name), s.fail), nil
}

// zeroStep is the size in bytes of the steps in which a segment is filled with zeros ahead of the log.
const zeroStep = 256 << 10

// segmentFile is a segment that raft-wal appends to.
//
// raft-wal preallocates a segment. But the file system flags each block that was never written, and syncing a change to that flag costs as
// much as syncing the data. So a write past the end of the written area is padded with zeros up to the next multiple of zeroStep. The
// following writes then change only data, and no metadata (BenchmarkSegmentFile).
type segmentFile struct {
	types.WritableFile
	fail      func(error) error
	marks     commitMarks
	size      int64        // the preallocated size
	written   int64        // end of what was written, zeros included
	buffer    []byte       // copy of the batch being written, with its mark and the padding
	synced    bool         // the first sync, which also makes the file's name durable, is done
	syncAgain func() error // used for every sync after the first
}

func newSegmentFile(f types.WritableFile, size int64, marks commitMarks, fail func(error) error) *segmentFile {
	s := &segmentFile{WritableFile: f, fail: fail, marks: marks, size: size, syncAgain: f.Sync}
	if file, ok := f.(fileutil.File); ok {
		s.syncAgain = file.SyncData
	}
	return s
}

// WriteAt writes a batch, with a mark in the commit that ends it.
func (s *segmentFile) WriteAt(p []byte, offset int64) (int, error) {
	body := 0
	if len(p) > zeroStep { // too much to copy
		body = len(p) - frameHeader
		if n, err := s.write(p[:body], offset); err != nil {
			return n, err
		}
		offset += int64(body)
	}
	s.buffer = append(s.buffer[:0], p[body:]...)
	if at := len(s.buffer) - frameHeader; at >= 0 && s.buffer[at] == commitFrame {
		mark := s.marks.at(offset + int64(at))
		copy(s.buffer[at+1:], mark[:])
	}
	n, err := s.write(s.pad(s.buffer, offset), offset)
	return min(body+n, len(p)), err
}

func (s *segmentFile) write(p []byte, offset int64) (int, error) {
	n, err := s.WritableFile.WriteAt(p, offset)
	if err != nil {
		err = s.fail(fmt.Errorf("writing the log: %w", err))
	}
	return n, err
}

// pad returns p, followed by zeros if it reaches beyond what was written before.
func (s *segmentFile) pad(p []byte, offset int64) []byte {
	end := offset + int64(len(p))
	if end <= s.written {
		return p
	}
	s.written = end
	to := (end + zeroStep - 1) / zeroStep * zeroStep
	if to > s.size {
		return p
	}
	s.written = to
	s.buffer = append(p, make([]byte, to-end)...)
	return s.buffer
}

// Sync makes the segment durable. From the second time on only the data has to be synced.
func (s *segmentFile) Sync() (err error) {
	if s.synced {
		err = s.syncAgain()
	} else {
		err = s.WritableFile.Sync()
	}
	if err != nil {
		return s.fail(fmt.Errorf("syncing the log: %w", err))
	}
	s.synced = true
	return nil
}
