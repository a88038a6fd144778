package storage

import (
	"fmt"
)

// A node that installs a snapshot from the leader goes through these steps, and may be killed between any two of them:
//
//  1. The snapshot is written to a directory with a temporary name. After a crash, that directory is removed at the next start.
//  2. The directory is renamed, which completes the snapshot. The log still ends before the snapshot's index, or has a different entry at
//     that index.
//  3. The machine loads the snapshot.
//  4. The log is emptied, in one transaction of the backend.
//
// After a crash between steps 2 and 4, hashicorp/raft would start with a log that does not connect with the snapshot, and would then refuse
// the entry after the snapshot. So a Log takes step 4, if necessary, when it is opened.

// matchSnapshot empties a log that does not connect with the newest snapshot: one that ends before the snapshot's index, or has a different
// entry at that index. Everything in such a log is either in the snapshot or was never committed.
func (l *Log) matchSnapshot() error {
	if l.newestSnapshot == nil || l.keepUnconnected {
		return nil
	}
	snapshot := l.newestSnapshot()
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	last, err := l.LastIndex()
	if err != nil {
		return err
	}
	if last == 0 || first > snapshot.Index {
		return nil // it is empty, or the entries up to the snapshot were removed
	}
	if last >= snapshot.Index {
		// An error does not mean that the entry is missing. Never remove entries because they cannot be read.
		same, err := l.HasEntry(snapshot.Index, snapshot.Term)
		if err != nil || same {
			return err
		}
	}
	l.log.Warn("a snapshot was received, and the log from before it is removed now", "first", first, "last", last,
		"snapshot", snapshot.Index)
	return l.DeleteRange(first, last)
}

// checkConnects returns an error if the log is empty and the entry at index does not follow the newest snapshot. Such an
// entry can come with a delayed message that raft processes only after it has installed that snapshot. The leader sends the correct entries
// next.
func (l *Log) checkConnects(index uint64) error {
	if l.newestSnapshot == nil || index == l.newestSnapshot().Index+1 {
		return nil
	}
	last, err := l.backend.LastIndex()
	if err != nil || last != 0 {
		return err
	}
	return fmt.Errorf("the log is empty, and entry %d does not follow the snapshot of index %d", index, l.newestSnapshot().Index)
}
