package messages

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/value/number"
)

const namePassOn = "redraft-pass-on"

// The words for the kinds of messages in an item of PassOn.
const (
	kindChannel = "channel"
	kindShard   = "shard"
	kindEvent   = "event"
)

func passedOnCommands() []*command.Spec {
	return []*command.Spec{
		{Name: namePassOn, Usage: "group index kind channel message", Group: "pubsub", Level: call.LevelGroups,
			Summary: "Pass a message of a data group on to the nodes that are not its members",
			Flags:   command.Write | command.Internal, Handler: machine.Handler(passOnCommand)},
	}
}

// PassOn returns the item for group 0 that carries a message of a data group to all nodes. p.From and p.Index must be set. The item
// changes nothing, and answers OK.
func PassOn(p Publication) []byte {
	kind := kindChannel
	if p.Shard {
		kind = kindShard
	} else if p.Event {
		kind = kindEvent
	}
	return machine.Item(namePassOn, strconv.Itoa(p.From), strconv.FormatUint(p.Index, 10), kind, string(p.Channel), string(p.Message))
}

func passOnCommand(ctx *machine.Context) {
	from, _ := number.ParseInt(ctx.Args[1])
	index, _ := number.ParseInt(ctx.Args[2])
	kind := string(ctx.Args[3])
	countPublication(ctx)
	Of(ctx.Machine).announce(Publication{Channel: ctx.Args[4], Message: ctx.Args[5], Shard: kind == kindShard, Event: kind == kindEvent,
		From: int(from), Index: uint64(index)})
	ctx.Out.Status("OK")
}
