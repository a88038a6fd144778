// Package zset implements the commands on sorted sets, and on the geographic points that are stored in them.
package zset

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands returns the declarations of the package's commands.
func Commands() []*command.Spec {
	return slices.Concat(
		zsetCommands(),
		zrangeCommands(),
		zremrangeCommands(),
		zpopCommands(),
		zsetBlockingCommands(),
		zrandmemberCommands(),
		zcombineCommands(),
		geoCommands(),
	)
}
