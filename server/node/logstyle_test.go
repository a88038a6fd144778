package node

import (
	"log/slog"
	"strings"
	"testing"
)

// TestOwnLoggerKeepsItsFormat: log-format must not change the logger of a program that embeds a node.
func TestOwnLoggerKeepsItsFormat(t *testing.T) {
	simulate(t, func(r *rig) {
		var log strings.Builder
		o := r.options("log-format", "json")
		o.Log = slog.New(slog.NewTextHandler(&log, nil))
		n := r.ready(o)
		r.expect(n, "CONFIG SET log-format legacy", "OK")
		r.check(n.Close(r.Context()))
		if got := log.String(); got == "" || strings.Count(got, " level=") != strings.Count(got, "\n") {
			r.Errorf("the log is not in the format of its handler:\n%s", got)
		}
	})
}
