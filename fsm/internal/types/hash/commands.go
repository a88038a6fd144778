// Package hash implements the commands on hashes, and on the deadlines of their fields.
package hash

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands returns the declarations of the package's commands.
func Commands() []*command.Spec {
	return slices.Concat(
		hashCommands(),
		hexpireCommands(),
		hgetexCommands(),
	)
}
