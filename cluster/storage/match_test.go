package storage

import (
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// TestMatchSnapshot: after a crash during the installation of a snapshot, the log may not connect with the snapshot. Then it must
// be emptied when it is opened. A log that continues after the snapshot must be kept.
func TestMatchSnapshot(t *testing.T) {
	const at, term = 100, 1 // the term of storagetest.Entries
	snapshot := snapshots.Info{Index: at, Term: term}
	// This snapshot was taken from another log, whose entry at the index has another term.
	other := snapshots.Info{Index: at, Term: term + 1}
	for name, c := range map[string]struct {
		first, last uint64 // the range of the log; 0 and 0 mean that it is empty
		snapshot    snapshots.Info
		kept        bool
		next        uint64 // the entry that the log must accept next
	}{
		"no snapshot":                       {first: 1, last: 50, kept: true, next: 51},
		"neither log nor snapshot":          {next: 1},
		"crash before the log was emptied":  {first: 1, last: 50, snapshot: snapshot, next: at + 1},
		"log ends just before the snapshot": {first: 40, last: at - 1, snapshot: snapshot, next: at + 1},
		"log has another entry there":       {first: 1, last: at + 50, snapshot: other, next: at + 1},
		"last entry of the log is another":  {first: 1, last: at, snapshot: other, next: at + 1},
		"crash after the log was emptied":   {snapshot: snapshot, next: at + 1},
		"snapshot of this log":              {first: 1, last: at + 50, snapshot: snapshot, kept: true, next: at + 51},
		"snapshot of the last entry":        {first: 1, last: at, snapshot: snapshot, kept: true, next: at + 1},
		"log begins after the snapshot":     {first: at + 1, last: at + 50, snapshot: other, kept: true, next: at + 51},
		"log begins at the snapshot":        {first: at, last: at + 50, snapshot: snapshot, kept: true, next: at + 51},
	} {
		for _, kind := range []string{WAL, BoltDB} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				dir := storagetest.MemoryDir(t)
				open := func(newest func() snapshots.Info) *Log {
					o := testOptions(kind, func(err error) { t.Error(err) })
					o.NewestSnapshot = newest
					s, err := OpenLog(dir, o)
					if err != nil {
						t.Fatal(err)
					}
					return s
				}
				s := open(nil)
				if c.last > 0 {
					if err := s.StoreLogs(storagetest.Entries(c.first, c.last, 10)); err != nil {
						t.Fatal(err)
					}
				}
				for range 2 { // the second time, as after another crash
					if err := s.Close(); err != nil {
						t.Fatal(err)
					}
					s = open(func() snapshots.Info { return c.snapshot })
				}
				defer func() { _ = s.Close() }()
				want := uint64(0)
				if c.kept {
					want = c.last
				}
				if last, err := s.LastIndex(); last != want || err != nil {
					t.Errorf("the log ends at %d, want %d (error %v)", last, want, err)
				}
				if c.next > 1 && !c.kept {
					if err := s.StoreLogs(storagetest.Entries(c.next+1, c.next+1, 10)); err == nil {
						t.Error("the emptied log accepted an entry that leaves a gap after the snapshot")
					}
				}
				if err := s.StoreLogs(storagetest.Entries(c.next, c.next, 10)); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

// TestUnreadableEntryIsNotMissing: the entry at the snapshot's index cannot be read. This does not mean that the log lacks it, so
// the log must not be emptied.
func TestUnreadableEntryIsNotMissing(t *testing.T) {
	var f fatals
	s, err := OpenLog(storagetest.MemoryDir(t), testOptions(WAL, f.add))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	if err := s.StoreLogs(storagetest.Entries(1, 50, 10)); err != nil {
		t.Fatal(err)
	}
	s.cache.remove(0, 50)
	s.backend = unreadableLog{s.backend}
	s.newestSnapshot = func() snapshots.Info { return snapshots.Info{Index: 20, Term: 1} }
	if err := s.matchSnapshot(); err == nil {
		t.Error("matchSnapshot returned no error")
	}
	if last, _ := s.LastIndex(); last != 50 {
		t.Errorf("the log ends at %d, want 50", last)
	}
}

type unreadableLog struct{ Backend }

func (unreadableLog) GetLog(uint64, *raft.Log) error { return os.ErrInvalid }
