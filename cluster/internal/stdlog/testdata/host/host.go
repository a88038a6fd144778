// Package host stands for a package with which a program sets up logging. Its imports let it run before capnslog.
package host

import (
	"log"
	"log/slog"
	"strings"
)

// Output receives all that is logged.
var Output strings.Builder

func init() {
	log.SetOutput(&Output)
	log.SetFlags(log.Lshortfile)
	log.SetPrefix("host: ")
	slog.SetLogLoggerLevel(slog.LevelDebug)
}
