package liblog

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// TestLevels: the library's lines have the level debug. A failure of the disk also gets one warning, however often it happens.
func TestLevels(t *testing.T) {
	var out bytes.Buffer
	l := New(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})), "raft")
	l.Error("failed to get log", "index", 1, "error", raft.ErrLogNotFound)
	l.Error("failed to heartbeat to", "error", errors.New("refused"))
	l.Info("entering follower state")
	if got := out.String(); strings.Count(got, "level=DEBUG") != 3 || strings.Count(got, "\n") != 3 {
		t.Errorf("the log has %s, want three lines at debug level", got)
	}
	out.Reset()
	l = New(slog.New(slog.NewTextHandler(&out, nil)), "raft")
	for range 3 {
		l.Error("failed to get log", "index", 1, "error", errors.New("broken"))
	}
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `level=WARN msg="an entry of the log cannot be read`) {
		t.Errorf("the log has %s, want one warning", got)
	}
}

// TestSteppingDown: the log of an operator says why a leader that still runs has lost its leadership.
func TestSteppingDown(t *testing.T) {
	var out bytes.Buffer
	New(slog.New(slog.NewTextHandler(&out, nil)), "raft").Warn("failed to contact quorum of nodes, stepping down")
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `level=INFO msg="this node gives up its leadership`) {
		t.Errorf("the log has %q, want one notice", got)
	}
}
