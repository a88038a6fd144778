package changes

import (
	"log/slog"
	"testing"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/server/internal/changes/store"
)

// TestFilesBeyondTheHeadAreNotServed: until the node has applied that far, it cannot know whether they are from a history that was rolled back.
func TestFilesBeyondTheHeadAreNotServed(t *testing.T) {
	t.Parallel()
	var w changefeed.Writer
	w.Write(&changefeed.Record{Kind: changefeed.Write, Key: []byte("applied")})
	applied := w.End()
	w.Write(&changefeed.Record{Kind: changefeed.Write, Key: []byte("lost")})
	s := &Service{sinks: map[int]*sink{0: {head: changefeed.Head{On: true, End: applied}}}}
	s.dir.Store(store.OpenDir(fileutil.Disk{}, t.TempDir(), "cluster", slog.New(slog.DiscardHandler)))
	s.dir.Load().Of(0).Fill(0, w.Frames)

	const offsetSize = 8
	if answer, err := s.answerFrames(0, 0); err != nil || len(answer) != offsetSize+int(applied) {
		t.Errorf("got %q, %v; want the first record", answer, err)
	}
	if answer, err := s.answerFrames(0, applied); err != errNoCopy {
		t.Errorf("got %q, %v; want a refusal", answer, err)
	}
}
