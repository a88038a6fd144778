// Package wal keeps the log in segments of hashicorp/raft-wal, finds damage in them, and repairs what a crash leaves.
//
// # Files
//
// The log is a directory with segments, and a list of them in wal-meta.db. Entries are appended to the last segment. When that segment is
// full, raft-wal closes (seals) it and begins another. The front of the log is removed by whole segments.
//
// # Segments
//
// A segment is a 32-byte header followed by batches. A batch is what one write appends: a frame for each entry, and a commit with a CRC-32C
// of everything since the previous commit. A batch is whole if it has its commit and the checksum matches. In the batch that closes a
// segment there is also a table of the segment's entries. Each batch is synced before the next is written, and after the last batch there
// are only zeros.
//
// So a crash leaves at most one batch that is not whole, at the end of the last segment. [Open] removes it. Everything else
// that is not whole is damage, which [Check] reports and Open refuses.
//
// # What raft-wal lacks
//
//   - It merely logs some write errors. This package reports every write error to Options.Fail.
//   - It does not distinguish a torn batch from damage, and would overwrite what follows damage. See tail.
//   - Some crashes leave it with a log that never takes an entry again. See repair.
//   - It relies on a last batch that may never have been synced. See repair.
//   - All its segments have the same size. See segmentSizes.
package wal

import (
	"github.com/hashicorp/go-hclog"
	raftwal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/fileutil"
	_ "github.com/redraftdb/redraft/cluster/internal/stdlog" // raft-wal would take over the standard logger
)

// MaxSegment is the largest size of a segment in bytes.
const MaxSegment = 64 << 20

// Options is what a log needs from its node. Functions may be nil, except for Fail.
type Options struct {
	// Disk performs all changes to files.
	Disk fileutil.Disk
	// Logger receives the log lines of raft-wal.
	Logger hclog.Logger
	// Fail is called with each failure to write, and returns the error. Nothing may be written to the log after that. Check
	// does not need it.
	Fail func(error) error
	// SegmentBytes returns the size of a new segment. nil: MaxSegment.
	SegmentBytes func() int64
	// SegmentCreated is called when there is a new segment.
	SegmentCreated func()
	// WrapFiles returns what is used in place of the file system. It is for tests.
	WrapFiles func(types.VFS) types.VFS
	// IgnoreDamage switches on a seeded bug: Open overwrites what follows the first place that cannot be read, and Check ignores the
	// checksums of individual entries.
	IgnoreDamage bool

	files types.VFS // set by fill
}

// fill returns a copy of the options with all defaults.
func (o Options) fill() *Options {
	if o.SegmentBytes == nil {
		o.SegmentBytes = func() int64 { return MaxSegment }
	}
	if o.SegmentCreated == nil {
		o.SegmentCreated = func() {}
	}
	o.files = diskFiles{o.Disk}
	if o.WrapFiles != nil {
		o.files = o.WrapFiles(o.files)
	}
	return &o
}

// Open opens the log in dir, or makes a new one.
func Open(dir string, options Options) (*raftwal.WAL, error) {
	o := options.fill()
	list := &listStore{MetaStore: &metadb.BoltMetaDB{}, options: o, sizes: segmentSizes{next: o.SegmentBytes}}
	opened := &openedFiles{VFS: &fileSystem{VFS: o.files, fail: o.Fail, list: list}}
	files := segment.NewFiler(dir, opened)
	log, err := raftwal.Open(dir,
		raftwal.WithSegmentSize(MaxSegment),
		raftwal.WithLogger(o.Logger),
		raftwal.WithSegmentFiler(&segmentFiler{files, &list.sizes, o.SegmentCreated}),
		raftwal.WithMetaStore(list))
	if all := opened.take(); err != nil { // raft-wal closes nothing after an error, so the list would stay locked
		for _, f := range append(all, list) {
			_ = f.Close()
		}
	}
	return log, err
}
