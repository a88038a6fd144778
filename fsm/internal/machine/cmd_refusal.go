package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
)

// nameRefused is a command that only replies with an error. When the leader refuses one command in a batch that another node has forwarded,
// it proposes this command in its place.
const nameRefused = "redraft-refused"

func refusalCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameRefused, Usage: "reason", Group: "server", Summary: "Answer with the error of a command that was refused",
			Level: call.LevelFailover, Flags: command.Write | command.Internal, Handler: Handler(refusedCommand)},
	}
}

// Refusal returns an item that replies with an error: headroom.ErrDisksFull if disksFull is set, and headroom.ErrOOM otherwise.
func Refusal(disksFull bool) []byte {
	if disksFull {
		return Item(nameRefused, "disks")
	}
	return Item(nameRefused, "memory")
}

// RefusalWith is like Refusal, but takes the text of the error. Any text other than Refusal's two errors needs call.LevelSizes; below that
// level, the item replies with headroom.ErrOOM instead.
func RefusalWith(text string) []byte {
	if text == headroom.ErrDisksFull || text == headroom.ErrOOM {
		return Refusal(text == headroom.ErrDisksFull)
	}
	return Item(nameRefused, text)
}

func refusedCommand(ctx *Context) {
	reason := string(ctx.Args[1])
	switch {
	case reason == "disks":
		ctx.Out.Error(headroom.ErrDisksFull)
	case reason == "memory" || ctx.State.Level < call.LevelSizes:
		ctx.Out.Error(headroom.ErrOOM)
	default:
		ctx.Out.Error(reason)
	}
}
