package fsm

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Commands lists the commands that the machine executes, by data type. The last ones are internal (command.Internal): clients
// cannot send them.
func Commands() []*command.Spec {
	return keepInGroup0(slices.Concat(
		genericCommands(),
		dumpCommands(),
		sortCommands(),
		scanCommands(),
		expireCommands(),
		stringCommands(),
		lcsCommands(),
		counterCommands(),
		bitCommands(),
		bitfieldCommands(),
		hllCommands(),
		hashCommands(),
		hexpireCommands(),
		hgetexCommands(),
		listCommands(),
		listBlockingCommands(),
		setCommands(),
		setAlgebraCommands(),
		zsetCommands(),
		zrangeCommands(),
		zremrangeCommands(),
		zpopCommands(),
		zsetBlockingCommands(),
		zrandmemberCommands(),
		zcombineCommands(),
		geoCommands(),
		streamCommands(),
		streamReadCommands(),
		streamGroupCommands(),
		streamClaimCommands(),
		streamInfoCommands(),
		databaseCommands(),
		memoryCommands(),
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
		partCommands(),
		blockingCommands(),
		sharedCommands(),
		mapCommands(),
		moveCommands(),
		passedOnCommands(),
	))
}
