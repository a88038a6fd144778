package machinetest

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm"
)

// FreeBytes is a ReadMemory for one goroutine.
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

// Admit applies an item as the leader proposes it when the data may grow to limit bytes, and returns the reply. A node that has loaded a
// snapshot must get the same result.
func (l *Log) Admit(item []byte, limit int64) string {
	l.T.Helper()
	if l.M.NeedsLimit(item) {
		item = fsm.Limited(item, limit, "")
	}
	restored := l.Twin()
	got, other := Replies(l, [][]byte{item}), Replies(restored, [][]byte{item})
	if got != other || l.Work() != restored.Work() || l.DataBytes() != restored.DataBytes() || !bytes.Equal(l.Image(), restored.Image()) {
		l.T.Errorf("%.60q: a restored node differs; the replies are %.200q and %.200q", item, got, other)
	}
	return got
}
