// Package cuckoo implements cuckoo filters: the CF commands of Redis 8.
package cuckoo

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "cuckoo",
		Type: &datatype.Type{
			Module:   command.Module{Name: "bf", Version: 80600, Category: "cuckoo"},
			Level:    call.LevelProduction,
			Commands: func() []*command.Spec { return nil },
		},
	}
}
