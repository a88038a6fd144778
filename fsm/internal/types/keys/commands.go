// Package keys implements the commands on keys of any type: DEL, EXPIRE, SCAN, SORT, DUMP and the like.
package keys

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands returns the declarations of the package's commands.
func Commands() []*command.Spec {
	return slices.Concat(
		genericCommands(),
		dumpCommands(),
		sortCommands(),
		scanCommands(),
		expireCommands(),
		memoryCommands(),
	)
}
