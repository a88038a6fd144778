// Package topk implements top-k sketches: the TOPK commands of Redis 8.
package topk

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "topk",
		Type: &datatype.Type{
			Module:   command.Module{Name: "bf", Version: 80600, Category: "topk"},
			Level:    call.LevelProduction,
			Commands: func() []*command.Spec { return nil },
		},
	}
}
