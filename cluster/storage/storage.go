// Package storage keeps what hashicorp/raft has to find again after a crash: the log, and the term and vote of this node.
//
// # Files
//
// A group has a directory of its own. It contains:
//
//	log/         the log: segments of raft-wal, or log.db with the kind boltdb
//	log/reached  how far the log has reached, written once a second at most
//	stable.db    term and vote, in a bolt database with a checksum
//	snapshots/   the snapshots; see package snapshots
//
// docs/internals/formats/log.md describes the file formats.
//
// # What is durable when
//
// Term and vote are on disk when a write to [Stable] returns, and entries are on disk when [Log].StoreLogs returns. There is one exception:
// a leader's commands are written asynchronously, while the followers write them too; see asyncWrites.
//
// # What is fatal
//
// A write that fails stops the node, and so does one that hangs; see failStop. After a failed write nobody knows what the disk holds. A
// later write might succeed, but that would not prove that the earlier data is on disk.
//
// # Damage
//
// A node that has lost data must not vote as if it still had that data. So before anything is opened, [FindDamage] reads all files, and
// reports what a crash alone cannot have caused. While the node runs, each entry is verified when it is read from the disk. [Salvage] reads
// what is left of damaged files.
package storage

import (
	"log/slog"
	"time"

	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/liblog"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// The kinds of log.
const (
	WAL    = "wal"    // hashicorp/raft-wal
	BoltDB = "boltdb" // hashicorp/raft-boltdb
)

// Names in a group's directory.
const (
	stableFile  = "stable.db"
	logDir      = "log"
	boltLogFile = "log.db" // in logDir
)

// Options is what the stores need from their node. Functions may be nil, except for Fatal.
type Options struct {
	// Kind is WAL or BoltDB.
	Kind string
	// Disk performs all changes to files. The zero value uses the real file system.
	Disk fileutil.Disk
	Log  *slog.Logger
	// Fatal is called with each failure after which the node has to stop.
	Fatal func(error)

	// Leads reports whether this node leads a group of several members. Only Raft's main loop changes that, so the result is reliable when
	// Leads is called from that loop.
	Leads func() bool
	// NewestSnapshot describes the newest snapshot. If it is nil, an empty log accepts an entry with any index.
	NewestSnapshot func() snapshots.Info
	// Stored is told how long each write of entries took, sync included.
	Stored func(time.Duration)
	// SegmentBytes returns the size of a new segment of the log.
	SegmentBytes func() int64
	// Grown is called when the log has taken more of the disk: for each new segment or, in a log without segments, when growthReporter
	// decides. It must not block.
	Grown func()

	// For tests: WrapFiles wraps the file system of a WAL log, and WrapLog wraps the backend of a Log.
	WrapFiles func(types.VFS) types.VFS
	WrapLog   func(Backend) Backend

	// Seeded bugs, for builds with the tag seededbug; see cluster/internal/seeded.
	BugIgnoreLogDamage, BugIgnoreSnapshotDamage, BugKeepUnconnectedLog bool
}

// fill sets the defaults of the functions that a Log calls.
func (o *Options) fill() {
	if o.Leads == nil {
		o.Leads = func() bool { return false }
	}
	if o.Stored == nil {
		o.Stored = func(time.Duration) {}
	}
	if o.WrapLog == nil {
		o.WrapLog = func(b Backend) Backend { return b }
	}
}

// wal returns the options of a log of the kind WAL. fail reports a failure to write, and returns it.
func (o *Options) wal(fail func(error) error) wal.Options {
	return wal.Options{
		Disk:           o.Disk,
		Logger:         liblog.New(o.Log, "raft.wal"),
		Fail:           fail,
		SegmentBytes:   o.SegmentBytes,
		SegmentCreated: o.Grown,
		WrapFiles:      o.WrapFiles,
		IgnoreDamage:   o.BugIgnoreLogDamage,
	}
}
