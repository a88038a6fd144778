package raftstate

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// Stores are what a group has on disk. A store that is not open is nil.
type Stores struct {
	Log       *storage.Log
	Stable    *storage.Stable // the term and the vote
	Snapshots *snapshots.Store
}

// Close closes the stores that were opened.
func (s *Stores) Close() error {
	var err error
	if s.Log != nil {
		err = s.Log.Close()
	}
	if s.Stable != nil {
		err = errors.Join(err, s.Stable.Close())
	}
	return err
}

// Hanging returns the age of the oldest unfinished write to the log or to the stable store, or 0 if there is no such write.
func (s *Stores) Hanging() time.Duration { return max(s.Log.Hanging(), s.Stable.Hanging()) }

// LastTimestamp returns the timestamp of the last command in the log, or 0 if it cannot be decoded. found is false if the log
// holds no command.
func (s *Stores) LastTimestamp() (timestamp int64, found bool, err error) {
	l, found, err := s.Log.LastCommand()
	if err != nil {
		return 0, false, fmt.Errorf("reading the log: %w", err)
	}
	if found {
		if head, _, err := entry.Decode(l.Data, nil); err == nil {
			timestamp = head.Timestamp
		}
	}
	return timestamp, found, nil
}

// UndoUnfinishedBootstrap resets the term if the node crashed after hashicorp/raft had written the term of a new cluster, and before it had
// written the first entry. Otherwise hashicorp/raft would mistake that term for the state of an existing cluster.
func (s *Stores) UndoUnfinishedBootstrap() error {
	last, err := s.Log.LastIndex()
	if err != nil || last > 0 {
		return err
	}
	return s.Stable.SetTerm(0)
}

// CheckOlderSnapshot is called when an older snapshot was loaded at the start, because the newest one could not be loaded. It returns an
// error if the log ends before the newest snapshot's index, because this node would then lack entries that it has acknowledged.
func (s *Stores) CheckOlderSnapshot() error {
	newest := s.Snapshots.Newest().Index
	last, err := s.Log.LastIndex()
	if err != nil || last >= newest || seeded.Bug == seeded.DamagedSnapshot {
		return err
	}
	return fmt.Errorf("an older snapshot lacks what the newest has, of index %d, and the log ends at %d", newest, last)
}

// CanStartFromLog reports whether Raft can start from the log alone, after it has failed to load a snapshot. That is the case if no snapshot
// is readable, and the log goes back to the first entry. storage.FindDamage has checked that the log reaches as far as the snapshots did.
//
// hashicorp/raft refuses to start while it sees only unreadable snapshots. The store hides them after that failure, so a retry can succeed.
func (s *Stores) CanStartFromLog() bool {
	usable, err := s.Snapshots.List()
	if err != nil || len(usable) > 0 {
		return false
	}
	first, err := s.Log.FirstIndex()
	return err == nil && first == 1
}

// LastEntry returns the index and the term of the last entry that r has, which may be only in the snapshot.
func (s *Stores) LastEntry(r *raft.Raft) (index, term uint64) {
	index = r.LastIndex()
	term = s.Log.Term(index)
	if index > 0 && term == 0 {
		term = s.Snapshots.Newest().Term
	}
	return index, term
}
