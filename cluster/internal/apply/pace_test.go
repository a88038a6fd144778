package apply

import (
	"bytes"
	"testing"
	"time"
)

func TestSnapshotPausesOnlyWhileBusy(t *testing.T) {
	t.Parallel()
	var file bytes.Buffer
	var pauses []time.Duration
	busy := false
	w := &pacedWriter{Writer: &file, busy: func() bool { return busy }, pause: func(d time.Duration) { pauses = append(pauses, d) }}
	_, _ = w.Write([]byte("a"))
	busy, w.resumed = true, time.Now().Add(-time.Hour)
	_, _ = w.Write([]byte("b"))
	if file.String() != "ab" || len(pauses) != 1 || pauses[0] != maxSnapshotPause {
		t.Errorf("wrote %q with the pauses %v, want ab with one of %v", &file, pauses, maxSnapshotPause)
	}
}
