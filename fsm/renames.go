package fsm

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// ParamRenames is the replicated parameter that renames and disables commands. Its value is a text for command.ParseRenames.
const ParamRenames = "rename-command"

// renamesParameter declares ParamRenames. Clients can neither read nor change it, or they could take the commands back.
func renamesParameter() *parameter.Spec {
	return &parameter.Spec{Name: ParamRenames, Level: call.LevelRedis8, Usage: "command name", Line: renameLine, Check: checkRenames,
		Flags: parameter.Immutable | parameter.Secret | parameter.Sensitive | parameter.Partial,
		Help:  `gives a command another name for clients and scripts, or disables it with ""; may be repeated; see rename-command-override`}
}

// renameLine quotes the words of a line. A flag may still have the quotes of an empty name.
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

// checkRenames uses no table of commands, because that differs between versions.
func checkRenames(value string) (string, error) {
	value = strings.Trim(value, " \n")
	_, err := command.ParseRenames(value, nil)
	return value, err
}

// Renames returns the value of rename-command in force; nil if it changes no name. It does not lock the machine.
func (m *Machine) Renames() *command.Renames { return m.parameters.Load().renames }

// realNames translates a command that a script calls. A script from another server's stream or AOF has run there already, so it may also
// use the names that commands have lost here.
func (h *scripting) realNames(args [][]byte) [][]byte {
	if real := h.ctx.state.parameters.renames.Translate(args); real != nil || !h.ctx.state.Foreign {
		return real
	}
	return args
}
