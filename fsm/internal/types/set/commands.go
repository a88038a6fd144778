// Package set implements the commands on sets.
package set

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands returns the declarations of the package's commands.
func Commands() []*command.Spec {
	return slices.Concat(
		setCommands(),
		setAlgebraCommands(),
	)
}
