package guarded

import (
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// TestMissingEntry: only a node that has failed must hide that an entry is missing, and must not change its log afterwards.
func TestMissingEntry(t *testing.T) {
	failed := false
	l := &Log{Store: raft.NewInmemStore(), Failed: func() bool { return failed }}
	var e raft.Log
	if err := l.GetLog(1, &e); !errors.Is(err, raft.ErrLogNotFound) || l.StoreLog(&raft.Log{Index: 2}) != nil {
		t.Errorf("a healthy node: %v", err)
	}
	failed = true
	if err := l.GetLog(1, &e); err != nil || !entry.IsUnreadable(&e) {
		t.Errorf("a node that has failed: %+v, %v", e, err)
	}
	if l.DeleteRange(1, 2) == nil || l.StoreLog(&raft.Log{Index: 3}) == nil {
		t.Error("the log can still be changed")
	}
}

// TestPanicsBecomeErrors calls each method without a store behind it.
func TestPanicsBecomeErrors(t *testing.T) {
	var reported []error
	fatal := func(err error) { reported = append(reported, err) }
	log := &Log{Fatal: fatal, Failed: func() bool { return false }}
	stable := &Stable{Fatal: fatal}
	snapshots := Snapshots{Fatal: fatal}
	_, _, opening := snapshots.Open("")
	returned := []error{
		opening, errorOf(snapshots.List()), errorOf(snapshots.Create(1, 1, 1, raft.Configuration{}, 1, nil)),
		errorOf(Sink{fatal: fatal}.Write(nil)),
		log.GetLog(1, nil), log.StoreLog(nil), log.DeleteRange(1, 1), errorOf(log.FirstIndex()), errorOf(log.LastIndex()),
		stable.Set(nil, nil), stable.SetUint64(nil, 1), errorOf(stable.Get(nil)), errorOf(stable.GetUint64(nil)),
	}
	if !slices.Equal(returned, reported) {
		t.Errorf("returned %v, reported %v", returned, reported)
	}
}

func errorOf[T any](_ T, err error) error { return err }
