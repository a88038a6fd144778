package settings

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// Renames is the replicated parameter that renames and disables commands. command.ParseRenames parses its value.
const Renames = "rename-command"

// renamesParameter declares Renames. Clients can neither read nor change it, because otherwise they could undo the renaming.
func renamesParameter() *parameter.Spec {
	return &parameter.Spec{Name: Renames, Level: call.LevelRedis8, Usage: "command name", Line: renameLine, Check: checkRenames,
		Flags: parameter.Immutable | parameter.Secret | parameter.Sensitive | parameter.Partial,
		Help:  `gives a command another name for clients and scripts, or disables it with ""; may be repeated; see rename-command-override`}
}

// renameLine quotes the words of a line. An empty name that comes from a command-line flag may still be wrapped in quotes.
func renameLine(words []string) string {
	var line []byte
	for _, w := range words {
		if w == `""` || w == `''` {
			w = ""
		}
		line = command.AppendQuoted(append(line, ' '), []byte(w))
	}
	return strings.TrimSpace(string(line))
}

// checkRenames checks only the syntax. It does not consult the command table, because the table differs between versions.
func checkRenames(value string) (string, error) {
	value = strings.Trim(value, " \n")
	_, err := command.ParseRenames(value, nil)
	return value, err
}
