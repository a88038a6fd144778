package cmdline

import (
	"errors"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/resp"
)

// MissingFileError says that the configuration file does not exist. Path may really be a mistyped subcommand.
type MissingFileError struct{ Path string }

func (e *MissingFileError) Error() string {
	return "the configuration file " + cli.Redact(e.Path) + " does not exist"
}

// ErrorText returns what the command prints for an error: one line, or one for each mistake in the configuration.
func ErrorText(err error) string {
	problems, ok := errors.AsType[config.Problems](err)
	if !ok {
		return "redraft: " + OneLine(err.Error()) + "\n"
	}
	var text strings.Builder
	for _, p := range problems {
		text.WriteString(ErrorText(p))
	}
	return text.String()
}

// OneLine replaces the line breaks and control characters in s with spaces. It is for messages that may quote a server or a file.
func OneLine(s string) string { return strings.Join(strings.Fields(resp.OneLine(s)), " ") }
