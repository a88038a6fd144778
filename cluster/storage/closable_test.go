package storage

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// watchedReads is a file system that calls before ahead of each read from a file that it has created.
type watchedReads struct {
	types.VFS
	before func()
}

func (w *watchedReads) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := w.VFS.Create(dir, name, size)
	return watchedFile{f, w}, err
}

type watchedFile struct {
	types.WritableFile
	system *watchedReads
}

func (f watchedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.system.before()
	return f.WritableFile.ReadAt(p, offset)
}

// TestEntryRemovedWhileRead: during a slow read, the log gets new segments and then loses the one with the entry. The entry is gone,
// and the disk is not damaged.
func TestEntryRemovedWhileRead(t *testing.T) {
	for name, test := range map[string]struct {
		read     func(*Log, uint64, *raft.Log) error
		from, to uint64 // the entries that are removed
	}{
		"compaction":               {(*Log).GetLog, 1, 3},
		"removal of the end":       {(*Log).GetLog, 2, 4},
		"compaction, if committed": {(*Log).ReadCommitted, 1, 3},
	} {
		t.Run(name, func(t *testing.T) {
			var f fatals
			files, o := &watchedReads{before: func() {}}, testOptions(WAL, f.add)
			o.WrapFiles = func(system types.VFS) types.VFS { files.VFS = system; return files }
			o.SegmentBytes = func() int64 { return testSegment }
			l, err := OpenLog(t.TempDir(), o)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = l.Close() }()
			fillSegment := func(index uint64) error { return l.StoreLogs(storagetest.Entries(index, index, testSegment)) }
			if err := errors.Join(fillSegment(1), fillSegment(2)); err != nil {
				t.Fatal(err)
			}
			l.cache.remove(1, 2)
			files.before = func() {
				files.before = func() {}
				if err := errors.Join(fillSegment(3), fillSegment(4), l.DeleteRange(test.from, test.to)); err != nil {
					t.Error(err)
				}
			}
			if err := test.read(l, 2, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) || len(f.errs) > 0 {
				t.Errorf("got %v and the fatal errors %v, want only ErrLogNotFound", err, f.errs)
			}
		})
	}
}
