// Package stdlog gives the standard logger back to the program. Import it wherever raft-wal is opened.
//
// raft-wal depends on capnslog, whose init function replaces the output, flags and prefix of package log, and with them the output of
// slog's default logger. A replace directive would not help, because it does not apply to programs that import redraft. So:
//
//  1. Package saved records the settings, including those made by packages of the program that were initialized earlier.
//  2. capnslog replaces them.
//  3. This package restores them, unless the program has chosen another output in the meantime.
//
// Both packages can be removed when raft-wal no longer depends on capnslog.
package stdlog

import (
	"log"
	"reflect"

	"github.com/coreos/pkg/capnslog"

	"github.com/redraftdb/redraft/cluster/internal/stdlog/saved"
)

func init() {
	output := reflect.TypeOf(log.Writer()) // capnslog does not export the type of its writer
	if output != nil && output.PkgPath() == reflect.TypeFor[capnslog.PackageLogger]().PkgPath() {
		saved.Restore()
	}
}
