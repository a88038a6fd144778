package fsm

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/types/hash"
	"github.com/redraftdb/redraft/fsm/internal/types/keys"
	"github.com/redraftdb/redraft/fsm/internal/types/list"
	"github.com/redraftdb/redraft/fsm/internal/types/set"
	"github.com/redraftdb/redraft/fsm/internal/types/streams"
	"github.com/redraftdb/redraft/fsm/internal/types/strings"
	"github.com/redraftdb/redraft/fsm/internal/types/zset"
)

// Commands lists the commands that the machine executes, by data type. The last ones are internal (command.Internal): clients
// cannot send them.
func Commands() []*command.Spec {
	return keepInGroup0(slices.Concat(
		keys.Commands(),
		strings.Commands(),
		hash.Commands(),
		list.Commands(),
		set.Commands(),
		zset.Commands(),
		streams.Commands(),
		typeCommands(),
		indexCommands(),
		databaseCommands(),
		scriptCommands(),
		functionCommands(),
		pubsubCommands(),
		internalCommands(),
		levelCommands(),
		replicationCommands(),
		refusalCommands(),
		userCommands(),
		evictCommands(),
		sourceCommands(),
		transactionCommands(),
		onceCommands(),
		partCommands(),
		blockingCommands(),
		sharedCommands(),
		mapCommands(),
		moveCommands(),
		passedOnCommands(),
	))
}
