// Package timeseries implements time series: the TS commands of Redis 8.
package timeseries

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "timeseries",
		Type: &datatype.Type{
			Module:   command.Module{Name: "timeseries", Version: 80600, Category: "timeseries"},
			Level:    call.LevelProduction,
			Commands: func() []*command.Spec { return nil },
		},
	}
}
