// Package committed protects committed entries from messages that arrive late, twice, or after their sender has crashed.
//
// The committed prefix is the part of the log that this node knows to be committed and has on its disk, as entries or in its
// newest snapshot. It only grows, and every later leader has the same entries there. hashicorp/raft does not make use of that, so
// such messages could destroy committed entries. Three rules prevent it:
//
//  1. A snapshot whose state the node already has never touches the log. The node has that state if the prefix reaches the
//     snapshot's index, or if its log has the entry at that index with the same term: two logs that agree on one entry agree on
//     all before it.
//  2. Entries within the prefix are neither compared with a leader's nor stored again.
//  3. A log that does not continue the newest snapshot is emptied.
//
// Without rule 1, acknowledged writes are lost:
//
//   - A leader sends a snapshot, and the connection fails. It sends the snapshot again, and the follower catches up.
//   - The leader acknowledges a write that it and this follower have, and crashes. The third node does not have the write.
//   - TCP delivers the first snapshot. Raft installs it and empties the follower's log.
//   - The follower and the third node elect a leader that does not have the write.
//
// It is not enough to compare the snapshot's index with the commit index. A follower that has 200 entries, and knows that 100 of
// them are committed, would lose 50 to a snapshot at 150.
//
// Without rule 2, a follower may never catch up. A leader that was told "I have that snapshot" continues with the entries after the
// snapshot. If the follower's log begins later, Raft does not find the entry that precedes the new entries, and rejects them forever.
//
// The type Storage enforces rules 1 and 2, and package storage enforces rule 3.
package committed

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// Options are what a Storage needs. All of them are required, except that the two deliberate bugs are optional, and only one of
// SnapshotLock and SnapshotInProgress must be set.
type Options struct {
	Log       *storage.Log
	Snapshots *snapshots.Store
	// CommitIndex returns Raft's commit index, or 0 before Raft runs.
	CommitIndex func() uint64
	// SnapshotLock is held while a snapshot is taken or installed.
	SnapshotLock sync.Locker
	// SnapshotInProgress is used if SnapshotLock is nil.
	SnapshotInProgress *sync.Mutex
	// BugInstallLate and BugIgnoreChecksums are deliberate bugs for builds with the tag seededbug. The first leaves committed entries
	// unprotected, and the second turns off the verification of entry checksums.
	BugInstallLate, BugIgnoreChecksums bool
}

// Storage gives the transport the view of a group's log and snapshots that it needs to handle messages from other nodes. It implements
// transport.Storage.
type Storage struct {
	options Options
	refused atomic.Int64
}

// New returns a Storage.
func New(o Options) *Storage {
	if o.SnapshotLock == nil {
		o.SnapshotLock = o.SnapshotInProgress
	}
	return &Storage{options: o}
}

// Refused returns how many messages were refused because of a damaged entry.
func (s *Storage) Refused() int64 { return s.refused.Load() }

// FirstIndex implements transport.Storage.
func (s *Storage) FirstIndex() uint64 { return s.options.Log.Compacted() + 1 }

// DurableIndex implements transport.Storage. The log may be empty after a compaction, so the newest snapshot counts as well.
func (s *Storage) DurableIndex() uint64 {
	return max(s.options.Snapshots.Newest().Index, s.options.Log.Durable())
}

// CheckEntries implements transport.Storage.
func (s *Storage) CheckEntries(logs []*raft.Log) error {
	if s.options.BugIgnoreChecksums {
		return nil
	}
	for _, l := range logs {
		if err := entry.Check(l); err != nil {
			s.refused.Add(1)
			return fmt.Errorf("entry %d: %w", l.Index, err)
		}
	}
	return nil
}

// Index returns the last index of the committed prefix. A current or former leader may know that an entry is committed before the entry is
// on its own disk. Such an entry does not count, so it is safe to tell other nodes this index.
func (s *Storage) Index() uint64 {
	return max(s.options.Snapshots.Newest().Index, min(s.options.CommitIndex(), s.options.Log.Durable()))
}

// HasSnapshot implements transport.Storage, by rule 1. An error means that the log cannot be read at index.
func (s *Storage) HasSnapshot(index, term uint64) (bool, error) {
	if s.options.BugInstallLate {
		return false, nil
	}
	if index <= s.Index() {
		return true, nil
	}
	return s.options.Log.HasEntry(index, term)
}

// SkipCommitted implements transport.Storage, by rule 2. It removes the entries within the committed prefix from the message. A successful
// response still means that the node has everything up to the last entry that the leader has sent.
//
// The prefix may have grown by the time that Raft handles the message. Then Raft or the log (storage.Log) refuses the entries,
// and the leader sends them again.
func (s *Storage) SkipCommitted(a *raft.AppendEntriesRequest) {
	end := s.Index()
	if a.PrevLogEntry > end || s.options.BugInstallLate {
		return
	}
	if found, _ := s.options.Log.HasEntry(a.PrevLogEntry, a.PrevLogTerm); found {
		return // Raft will find the preceding entry too, so the message can stay as it is
	}
	last := a.PrevLogEntry
	if n := len(a.Entries); n > 0 {
		last = a.Entries[n-1].Index
	}
	a.LeaderCommitIndex = min(a.LeaderCommitIndex, last) // the message confirms nothing beyond its own entries
	for len(a.Entries) > 0 && a.Entries[0].Index <= end {
		a.Entries = a.Entries[1:]
	}
	a.PrevLogEntry, a.PrevLogTerm = 0, 0 // this makes Raft skip the comparison
}

// Install implements transport.Storage. The snapshot store calls incomingSnapshot.check on Raft's main loop.
func (s *Storage) Install(install func() (answered bool)) (had, diverged bool) {
	s.options.SnapshotLock.Lock()
	defer s.options.SnapshotLock.Unlock()
	incoming := &incomingSnapshot{storage: s}
	s.options.Snapshots.SetInstallCheck(incoming.check)
	defer s.options.Snapshots.SetInstallCheck(nil)
	if !install() { // Raft has not answered and may still write to incoming, so its fields must not be read
		return false, false
	}
	return incoming.had, incoming.diverged
}

var errHasSnapshot = errors.New("this node has the state that the snapshot would bring")

// incomingSnapshot is a snapshot that Raft is installing. Raft's main loop sets the fields before it answers.
type incomingSnapshot struct {
	storage *Storage

	had      bool // the snapshot was refused, because the node has its state already
	diverged bool // the log reaches the snapshot's index, but its entries differ from the leader's
}

// check returns an error if Raft must not install the snapshot. It is called when the log can no longer change.
func (i *incomingSnapshot) check(index, term uint64) (err error) {
	i.had, err = i.storage.HasSnapshot(index, term)
	if err != nil {
		return fmt.Errorf("looking for entry %d: %w", index, err)
	}
	if i.had {
		return errHasSnapshot
	}
	last, err := i.storage.options.Log.LastIndex()
	i.diverged = last >= index
	return err
}
