package machinetest

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm"
)

// FreeBytes implements fsm.ReadMemory. It is not safe for concurrent use.
type FreeBytes struct{ Free, Reserved int64 }

// Reserve implements fsm.ReadMemory.
func (f *FreeBytes) Reserve(bytes, allocated int64) bool {
	if f.Reserved+bytes-allocated > f.Free {
		return false
	}
	f.Reserved += bytes
	return true
}

// Unreserve implements fsm.ReadMemory.
func (f *FreeBytes) Unreserve(bytes int64) { f.Reserved -= bytes }

// Admit applies an item, wrapped as the leader would wrap it to keep the data within limit bytes, and returns the reply. It fails the test
// unless a machine that is restored from a snapshot gets the same result.
func (l *Log) Admit(item []byte, limit int64) string {
	l.T.Helper()
	if l.M.NeedsLimit(item) {
		item = fsm.Limited(item, limit, "")
	}
	restored := l.Twin()
	got := Replies(l, [][]byte{item})
	other := Replies(restored, [][]byte{item})
	if got != other || l.Work() != restored.Work() || l.DataBytes() != restored.DataBytes() || !bytes.Equal(l.Image(), restored.Image()) {
		l.T.Errorf("%.60q: a restored node differs; the replies are %.200q and %.200q", item, got, other)
	}
	return got
}
