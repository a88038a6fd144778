package nodetest

import (
	"log"
	"os"
	"testing"
)

// TestImportKeepsStandardLogger: no library of a node may take over package log, through which slog's default logger writes too.
func TestImportKeepsStandardLogger(t *testing.T) {
	file, isFile := log.Writer().(*os.File)
	if !isFile || file.Name() != "/dev/stderr" || log.Flags() != log.LstdFlags || log.Prefix() != "" {
		t.Errorf("the standard logger writes to a %T with flags %d and prefix %q", log.Writer(), log.Flags(), log.Prefix())
	}
}
