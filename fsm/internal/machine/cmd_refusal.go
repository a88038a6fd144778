package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
)

// nameRefused is a command that answers with the error of a refused one. It takes the place of such a command among others that another
// node has forwarded together.
const nameRefused = "redraft-refused"

func refusalCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameRefused, Usage: "reason", Group: "server", Summary: "Answer with the error of a command that was refused",
			Level: call.LevelFailover, Flags: command.Write | command.Internal, Handler: Handler(refusedCommand)},
	}
}

// Refusal returns the item that answers with the error of a command that needs space on the disks, if disks is set, or memory.
func Refusal(disks bool) []byte {
	if disks {
		return Item(nameRefused, "disks")
	}
	return Item(nameRefused, "memory")
}

// RefusalWith returns the item that answers with the error for full disks, or with an OOM error. One that says more than Redis' text
// needs call.LevelSizes.
func RefusalWith(text string) []byte {
	if text == headroom.ErrDisksFull || text == headroom.ErrOOM {
		return Refusal(text == headroom.ErrDisksFull)
	}
	return Item(nameRefused, text)
}

func refusedCommand(ctx *Context) {
	switch reason := string(ctx.Args[1]); {
	case reason == "disks":
		ctx.Out.Error(headroom.ErrDisksFull)
	case reason == "memory" || ctx.State.Level < call.LevelSizes:
		ctx.Out.Error(headroom.ErrOOM)
	default:
		ctx.Out.Error(reason)
	}
}
