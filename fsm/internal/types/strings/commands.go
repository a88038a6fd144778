// Package strings implements the commands on strings, and on the counters, bitmaps and HyperLogLogs that are stored as strings.
package strings

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands returns the declarations of the package's commands.
func Commands() []*command.Spec {
	return slices.Concat(
		stringCommands(),
		msetCommands(),
		conditionCommands(),
		lcsCommands(),
		counterCommands(),
		increxCommands(),
		bitCommands(),
		bitfieldCommands(),
		hllCommands(),
	)
}
