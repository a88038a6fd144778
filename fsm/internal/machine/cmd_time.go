package machine

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

const nameTime = "redraft-reserve-time"

func timeCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameTime, Usage: "count", Group: "server", Summary: "Reserve times for scripts that only read", Level: call.LevelDefaults,
			Flags: command.Write | command.Internal, Handler: Handler(reserveTimeCommand)},
	}
}

// ReserveTime returns the item that reserves a microsecond for each of count scripts. It answers with the first, in µs since the epoch, for
// Call.Time. These times are later than those of all scripts before the item, and earlier than those of all scripts after it.
func ReserveTime(count int) []byte { return Item(nameTime, strconv.Itoa(count)) }

func reserveTimeCommand(ctx *Context) {
	count, err := strconv.ParseUint(string(ctx.Args[1]), 10, 31)
	if err != nil || count == 0 || ctx.State.Level < call.LevelDefaults {
		ctx.Out.Int(0)
		return
	}
	ctx.Out.Int(ctx.State.NewTime())
	ctx.State.LastTime += int64(count) - 1
}

// UseUpTime must be called with the result of ScriptTime. The scripts of a read-only transaction share a reservation, and each one takes the
// next of its times.
func (ctx *Context) UseUpTime(micros int64) {
	calls := ctx.reader.pending
	if ctx.Writing || calls[0].Time == 0 {
		return
	}
	for i := 1; i < len(calls); i++ {
		calls[i].Time = micros + 1
	}
}
