package main

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/redraftdb/redraft/server/config"
)

// warnOfIgnored logs one warning that names all directives without effect, if there are any.
func warnOfIgnored(directives config.Report, log *slog.Logger) {
	if names := directives.Ignored(); len(names) > 0 {
		log.Warn("some directives of the configuration have no effect; the same command with --check-config says why",
			"directives", strings.Join(names, " "))
	}
}

// errorLines returns the text of an error as one line. For mistakes in the configuration it returns a line for each.
func errorLines(err error) []string {
	var problems config.Problems
	if !errors.As(err, &problems) {
		return []string{oneLine(err.Error())}
	}
	var lines []string
	for _, p := range problems {
		lines = append(lines, oneLine(p.Error()))
	}
	return lines
}
