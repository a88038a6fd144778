package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components"
)

// ModuleTypeCommands returns new declarations of the commands of each module type, by the name that TYPE returns for its keys.
func ModuleTypeCommands() map[string][]*command.Spec {
	commands := map[string][]*command.Spec{}
	for _, c := range components.All() {
		if c.Type != nil && c.Type.Codec.Name != "" {
			commands[c.Type.Codec.Name] = c.Type.Specs()
		}
	}
	return commands
}
