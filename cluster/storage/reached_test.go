package storage

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// watchedLog calls check before and after each change of the log.
type watchedLog struct {
	Backend
	check func()
}

func (w *watchedLog) StoreLogs(logs []*raft.Log) error {
	w.check()
	defer w.check()
	return w.Backend.StoreLogs(logs)
}

func (w *watchedLog) DeleteRange(min, max uint64) error {
	w.check()
	defer w.check()
	return w.Backend.DeleteRange(min, max)
}

// TestReachedIsNeverAhead changes a log at random. The mark on disk says which index the log has reached. It must never exceed
// the last index on disk, because a start after a crash would then find a loss of entries.
func TestReachedIsNeverAhead(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	s := newTestStores(t, WAL, 0)
	dir := filepath.Join(s.dir, logDir)
	highest, o := uint64(0), s.options()
	s.write(func(log *Log) {
		log.backend = &watchedLog{log.backend, func() {
			found, err := wal.Check(dir, o.wal(nil))
			for range 100 {
				if err == nil {
					break
				}
				time.Sleep(time.Millisecond) // raft-wal may be creating a segment in the background
				found, err = wal.Check(dir, o.wal(nil))
			}
			reached, failed := readReached(dir)
			if err != nil || failed != nil || reached > found.Last {
				t.Fatalf("the log on disk ends at %d (error %v), but the mark says %d (error %v)", found.Last, err, reached, failed)
			}
			highest = max(highest, reached)
		}}
		next := uint64(1)
		for range 50 {
			if rnd.IntN(2) == 0 {
				if err := log.reached.write(); err != nil { // the log does this regularly
					t.Fatal(err)
				}
			}
			first, _ := log.FirstIndex()
			last, _ := log.LastIndex()
			n := rnd.IntN(8)
			switch {
			case n == 0 && last > 0: // another leader replaces entries
				next = first + rnd.Uint64N(last-first+1)
				_ = log.DeleteRange(next, last)
			case n == 1 && last > 0: // compaction
				_ = log.DeleteRange(first, first+rnd.Uint64N(last-first+1))
			case n == 2 && last > 0: // installation of a snapshot
				_ = log.DeleteRange(first, last)
				next = last + 10
			default:
				to := next + rnd.Uint64N(5)
				if err := log.StoreLogs(s.entries(next, to)); err != nil {
					t.Fatal(err)
				}
				next = to + 1
			}
		}
	})
	if highest == 0 {
		t.Error("the mark was never written")
	}
}

// TestReached: a log that is closed must store its last index in the mark. A mark without a file must accept all calls.
func TestReached(t *testing.T) {
	s := newTestStores(t, BoltDB, 7)
	if got, err := readReached(filepath.Join(s.dir, logDir)); got != 7 || err != nil {
		t.Errorf("the mark is %d, %v, want 7", got, err)
	}
	none := &reachedMark{}
	none.note(1)
	if err := errors.Join(none.write(), none.retreat(0)); err != nil {
		t.Error(err)
	}
	none.close()
}
