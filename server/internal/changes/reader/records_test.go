package reader

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

// A tally is a Memory without a limit, which counts the reserved bytes.
type tally struct{ copied, moved int64 }

func (m *tally) Scarce() bool { return false }

func (m *tally) Reserve(bytes int64) error {
	m.copied += bytes
	return nil
}

func (m *tally) ReserveMoved(bytes int64) error {
	m.moved += bytes
	return nil
}

func TestLargeChangeIsReservedOnce(t *testing.T) {
	const size = MovedFrom + 2<<20
	commands := changefeed.Commands{}.Append("set", []byte("k"), make([]byte, size))
	var w changefeed.Writer
	w.Write(&changefeed.Record{Kind: changefeed.Write, Commands: commands})
	var memory tally
	var got changefeed.Record
	in := records{frames: w.Frames, memory: &memory}
	err := in.begin(&got)
	if err == nil {
		err = in.finish(&got)
	}
	if err != nil || !bytes.Equal(got.Commands, commands) {
		t.Fatalf("the change was not read back: %v", err)
	}
	if memory.copied > MovedFrom+2*changefeed.MaxFrame || memory.copied+memory.moved < size {
		t.Errorf("reserved %+v for %d bytes", memory, size)
	}
}

// A tight is a Memory with room for so many bytes.
type tight struct{ room int64 }

func (m *tight) Scarce() bool                   { return false }
func (m *tight) ReserveMoved(bytes int64) error { return m.Reserve(bytes) }

func (m *tight) Reserve(bytes int64) error {
	m.room -= bytes
	if m.room < 0 {
		return ErrMemory
	}
	return nil
}

func TestChangeWithoutRoomIsMeasured(t *testing.T) {
	t.Parallel()
	var w changefeed.Writer
	w.Write(&changefeed.Record{Kind: changefeed.Write, Key: []byte("k"), Commands: make([]byte, 1<<20)})
	var change changefeed.Record
	in := records{frames: w.Frames, memory: &tight{100_000}}
	err := in.begin(&change)
	if err == nil {
		err = in.finish(&change)
	}
	if e, ok := err.(*NoRoom); !ok || string(e.Key) != "k" || e.Bytes != int64(len(w.Frames)) {
		t.Errorf("got %#v for a change of %d bytes", err, len(w.Frames))
	}
}

func TestPageIsJoinedInPlace(t *testing.T) {
	t.Parallel()
	var w changefeed.Writer
	all := [][]byte{[]byte("short"), bytes.Repeat([]byte("0123456789"), 10_000), []byte("last")}
	for _, commands := range all {
		w.Write(&changefeed.Record{Kind: changefeed.Copy, Key: commands, Commands: commands})
	}
	if _, ok := joinInPlace(bytes.Clone(w.Frames[:2*changefeed.MaxFrame])); ok {
		t.Error("a page that is cut off is accepted")
	}
	changes, ok := joinInPlace(w.Frames)
	if !ok || len(changes) != len(all) {
		t.Fatalf("got %d changes", len(changes))
	}
	for i, c := range changes {
		if !bytes.Equal(c.Key, all[i]) || !bytes.Equal(c.Commands, all[i]) {
			t.Errorf("change %d is damaged", i)
		}
	}
	clear(w.Frames)
	if changes[1].Commands[0] != 0 {
		t.Error("a change was copied")
	}
}
