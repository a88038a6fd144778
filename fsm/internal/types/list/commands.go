// Package list implements the commands on lists.
package list

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands returns the declarations of the package's commands.
func Commands() []*command.Spec {
	return slices.Concat(
		listCommands(),
		listBlockingCommands(),
	)
}
