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

func (m *tally) ReserveOnce(bytes int64) error {
	m.moved += bytes
	return nil
}

func TestLargeChangeIsReservedOnce(t *testing.T) {
	const size = movedFrom + 2<<20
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
	if memory.copied > movedFrom+2*changefeed.MaxFrame || memory.copied+memory.moved < size {
		t.Errorf("reserved %+v for %d bytes", memory, size)
	}
}
