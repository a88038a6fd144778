package reporting

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/tasks"
)

// TestFailingTransferIsLoggedOnce: when sending a snapshot to a node fails several times in a row, only the first failure gets a warning.
func TestFailingTransferIsLoggedOnce(t *testing.T) {
	t.Parallel()
	var lines bytes.Buffer
	l := &Loads{Tasks: tasks.New(nil), Log: slog.New(slog.NewTextHandler(&lines, nil))}
	defer l.Tasks.Cancel()
	full := errors.New("the disk is full")
	for _, err := range []error{full, full, full, nil, full} {
		l.noteResult("other", err, "failed")
	}
	if got := strings.Count(lines.String(), "msg=failed"); got != 2 {
		t.Errorf("there are %d warnings, want 2", got)
	}
}
