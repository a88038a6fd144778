package cluster

import (
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// stores are what a group has on disk. A store that is not open is nil.
type stores struct {
	logs      *storage.Log
	stable    *storage.Stable // the term and the vote
	snapshots *snapshots.Store
}

// close closes the stores that were opened.
func (s *stores) close() error {
	var err error
	if s.logs != nil {
		err = s.logs.Close()
	}
	if s.stable != nil {
		err = errors.Join(err, s.stable.Close())
	}
	return err
}

// hanging returns how long a write of the log, a term or a vote has been under way.
func (s *stores) hanging() time.Duration { return max(s.logs.Hanging(), s.stable.Hanging()) }

// lastTimestamp returns the timestamp of the last command in the log, or 0 if it cannot be decoded. found is false if the log
// holds no command.
func (s *stores) lastTimestamp() (timestamp int64, found bool, err error) {
	l, found, err := s.logs.LastCommand()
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

// undoUnfinishedBootstrap resets the term if the node ended after the library had written the term of a new cluster, and before
// it had written the first entry. Otherwise the library would take the term for the state of an existing cluster.
func (s *stores) undoUnfinishedBootstrap() error {
	last, err := s.logs.LastIndex()
	if err != nil || last > 0 {
		return err
	}
	return s.stable.SetTerm(0)
}

// checkOlderSnapshot is called when an older snapshot was loaded at the start, because the newest one could not be loaded. It
// returns an error if the log does not reach as far as the newest one: then this node would have less than it has acknowledged.
func (s *stores) checkOlderSnapshot() error {
	newest := s.snapshots.Newest().Index
	last, err := s.logs.LastIndex()
	if err != nil || last >= newest || seeded.Bug == seeded.DamagedSnapshot {
		return err
	}
	return fmt.Errorf("an older snapshot lacks what the newest has, of index %d, and the log ends at %d", newest, last)
}

// snapshotsNotNeeded reports whether Raft may be started again without any snapshot, after it has failed to load one: no snapshot
// can be read, and the log goes back to the first entry. storage.FindDamage has checked that the log reaches as far as the
// snapshots did. The library does not start while there are snapshots that it cannot read. After the failure it no longer sees
// them.
func (s *stores) snapshotsNotNeeded() bool {
	usable, err := s.snapshots.List()
	if err != nil || len(usable) > 0 {
		return false
	}
	first, err := s.logs.FirstIndex()
	return err == nil && first == 1
}
