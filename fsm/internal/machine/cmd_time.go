package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

const nameTime = "redraft-reserve-time"

func timeCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameTime, Group: "server", Summary: "Reserve a time for a script that only reads", Level: call.LevelDefaults,
			Flags: command.Write | command.Internal, Handler: Handler(reserveTimeCommand)},
	}
}

// ReserveTime returns the item that answers with a time in µs since the epoch, for Call.Time. That time is later than those of all scripts
// before the item, and earlier than those of all scripts after it.
func ReserveTime() []byte { return Item(nameTime) }

func reserveTimeCommand(ctx *Context) {
	if ctx.State.Level < call.LevelDefaults {
		ctx.Out.Int(0)
		return
	}
	ctx.Out.Int(ctx.State.NewTime())
}
