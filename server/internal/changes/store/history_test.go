package store

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

func TestLeadsTo(t *testing.T) {
	t.Parallel()
	// write stores records with commands of the given sizes, in files of one frame each, and returns the head after each record.
	write := func(dir string, history changefeed.History, sizes ...int) (heads []changefeed.Head) {
		w := changefeed.Writer{History: history}
		for _, size := range sizes {
			w.Write(&changefeed.Record{Kind: changefeed.Write, Commands: make([]byte, size)})
			heads = append(heads, changefeed.Head{End: w.End(), History: w.History})
		}
		for at, size := 0, 0; at < len(w.Frames); at += size {
			_, size = changefeed.NextFrame(w.Frames[at:])
			if err := (&Store{dir: dir}).newFile(uint64(at), uint64(at)).append(w.Frames[at : at+size]); err != nil {
				t.Fatal(err)
			}
		}
		return heads
	}
	dir := t.TempDir()
	own := write(dir, 1, 10, 100_000, 10)
	others := append(write(t.TempDir(), 2, 10, 100_000, 10, 10), write(t.TempDir(), 1, 11, 50_000)...)
	s := openQuietly(dir)
	for _, h := range others {
		if s.LeadsTo(h) {
			t.Errorf("the files lead to %+v, which is from another history", h)
		}
	}
	for _, h := range own {
		if !s.LeadsTo(h) {
			t.Errorf("the files do not lead to %+v", h)
		}
	}

	dir = t.TempDir()
	raised := write(dir, 0, 10)[0]
	raised.History = 1
	if !openQuietly(dir).LeadsTo(raised) {
		t.Error("the files of feature level 11 are rejected")
	}
}
