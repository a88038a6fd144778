// Package suggestions implements dictionaries for autocompletion: the FT.SUG commands of Redis 8.
package suggestions

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "suggestions",
		Type: &datatype.Type{
			Module:   command.Module{Name: "search", Version: 80600, Category: "search"},
			Level:    call.LevelProduction,
			Commands: func() []*command.Spec { return nil },
		},
	}
}
