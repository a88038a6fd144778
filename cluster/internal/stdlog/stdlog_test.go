package stdlog

import (
	"log"
	"log/slog"
	"regexp"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/stdlog/testdata/host"
)

// TestEarlierSettingsStay: what a program has set before capnslog was initialized must still apply.
func TestEarlierSettingsStay(t *testing.T) {
	host.Output.Reset()
	log.Print("one")
	slog.Debug("two")
	want := regexp.MustCompile(`^host: stdlog_test.go:\d+: one\nhost: stdlog_test.go:\d+: DEBUG two\n$`)
	if got := host.Output.String(); !want.MatchString(got) {
		t.Errorf("the program's output has %q, want %s", got, want)
	}
}
