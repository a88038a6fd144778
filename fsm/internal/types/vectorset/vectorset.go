// Package vectorset implements vector sets: VADD, VSIM and the related commands of Redis 8.
package vectorset

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "vectorset",
		Type: &datatype.Type{
			Module:   command.Module{Name: "vectorset", Version: 1, Category: "vectorset"},
			Level:    call.LevelProduction,
			Commands: func() []*command.Spec { return nil },
		},
	}
}
