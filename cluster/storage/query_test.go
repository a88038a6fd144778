package storage

import (
	"testing"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// staleEnd is a Backend that calls change once, between finding its last index and returning it.
type staleEnd struct {
	Backend
	change func()
}

func (s *staleEnd) LastIndex() (uint64, error) {
	last, err := s.Backend.LastIndex()
	if change := s.change; change != nil {
		s.change = nil
		change()
	}
	return last, err
}

// TestLastCommandWhileEntriesAreRemoved: a new leader looks for the last command, and meanwhile its log is compacted, or cut by the next
// leader. An error would end the node.
func TestLastCommandWhileEntriesAreRemoved(t *testing.T) {
	for name, test := range map[string]struct {
		removeFrom uint64
		want       uint64 // 0 for no command
	}{
		"compaction":         {1, 0},
		"removal of the end": {3, 2},
	} {
		t.Run(name, func(t *testing.T) {
			const last = 4
			backend, o := &staleEnd{}, testOptions(WAL, func(err error) { t.Error(err) })
			o.WrapLog = func(b Backend) Backend { backend.Backend = b; return backend }
			l, err := OpenLog(t.TempDir(), o)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = l.Close() }()
			if err := l.StoreLogs(storagetest.Entries(1, last, 10)); err != nil {
				t.Fatal(err)
			}
			backend.change = func() {
				if err := l.DeleteRange(test.removeFrom, last); err != nil {
					t.Error(err)
				}
			}
			if e, ok, err := l.LastCommand(); err != nil || ok != (test.want != 0) || ok && e.Index != test.want {
				t.Errorf("got entry %d, %v, %v; want entry %d", e.Index, ok, err, test.want)
			}
		})
	}
}
