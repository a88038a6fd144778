// Package streams implements the commands on streams and their consumer groups.
package streams

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands returns the declarations of the package's commands.
func Commands() []*command.Spec {
	return slices.Concat(
		streamCommands(),
		streamReadCommands(),
		streamGroupCommands(),
		streamClaimCommands(),
		streamDeleteCommands(),
		streamProducerCommands(),
		streamInfoCommands(),
	)
}
