package machinetest

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// SourceID is the replication ID of the source in NewStreaming.
const SourceID = "0123456789012345678901234567890123456789"

// A SourceLog is a Log that follows a source, which is the Redis server that a migration replicates from. A second machine applies the same
// entries, and is restored from its snapshot after each of them. Both must stay the same.
type SourceLog struct {
	*Log
	Restored *Log
	Stream   fsm.ForeignStream
}

// NewSourceLog returns a SourceLog at the newest feature level, which follows no source yet.
func NewSourceLog(t *testing.T) *SourceLog { return newSourceLogAt(t, fsm.NewestLevel) }

func newSourceLogAt(t *testing.T, level uint64) *SourceLog {
	l := &SourceLog{Log: NewLog(t), Restored: NewLog(t)}
	l.Answer(fsm.SetLevel(level), "+OK")
	return l
}

// NewStreaming returns a SourceLog whose source has sent an empty snapshot, at offset 100.
func NewStreaming(t *testing.T) *SourceLog { return NewStreamingAt(t, fsm.NewestLevel) }

// NewStreamingAt is like NewStreaming, at the given feature level.
func NewStreamingAt(t *testing.T, level uint64) *SourceLog {
	l := newSourceLogAt(t, level)
	l.Answer(fsm.FollowSource("old:1"), "+OK")
	l.Answer(l.Position().Load(1001, 0), ":1")
	l.Answer(l.Position().Stream(fsm.Source{Generation: 1002, Offset: 100, ID: SourceID}), ":1")
	return l
}

// Position returns the progress of the migration.
func (l *SourceLog) Position() fsm.SourcePosition { return l.M.Source().SourcePosition }

// Answer applies an item, whose reply must begin with want.
func (l *SourceLog) Answer(item []byte, want string) {
	l.T.Helper()
	if err := l.M.CheckItem(item); err != nil {
		l.T.Fatal(err)
	}
	l.Restored.Index = l.Index
	l.Restored.Stamp = l.Stamp
	got := Replies(l.Log, [][]byte{item})
	other := Replies(l.Restored, [][]byte{item})
	if !strings.HasPrefix(got, want) {
		l.T.Fatalf("%.100q: got %q, want %q", item, got, want)
	}
	l.Restored.Restart()
	if got != other || !bytes.Equal(l.Image(), l.Restored.Image()) || *l.M.Source() != *l.Restored.M.Source() {
		l.T.Fatalf("%.100q: the machines differ", item)
	}
}

// Step returns the item that applies commands from the source, one command per line. Each command advances the replication offset by one
// byte.
func (l *SourceLog) Step(lines ...string) []byte {
	l.T.Helper()
	var items [][]byte
	for _, line := range lines {
		more, err := l.M.Translate(&l.Stream, Args(strings.Fields(line)))
		if err != nil {
			l.T.Fatal(err)
		}
		items = append(items, more...)
	}
	return l.Position().Apply(l.Position().Offset+int64(len(lines)), l.Stream.DB, items)
}
