package groups

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestWarnLeftOut: each kind of loss is logged, but not for every key.
func TestWarnLeftOut(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	warn := warnLeftOut(slog.New(slog.NewTextHandler(&log, nil)))
	warn(10, fsm.LeftOut{FieldDeadlines: 3})
	warn(9, fsm.LeftOut{FieldDeadlines: 4, Functions: 2})
	got := log.String()
	if strings.Count(got, "\n") != 2 || !strings.Contains(got, "deadlines=3") || !strings.Contains(got, "libraries=2") {
		t.Errorf("got the log\n%s", got)
	}
}
