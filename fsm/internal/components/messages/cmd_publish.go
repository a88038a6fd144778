package messages

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/reply"
)

func pubsubCommands() []*command.Spec {
	const (
		flags   = command.PubSub | command.Loading | command.Stale | command.Fast | command.MayReplicate
		differs = "Subscribers on all nodes get the message, and are counted in the reply; in a script or with RAFT ONCE the reply is 0. " +
			"It is handled like a write: it needs a leader, and replica-writes says what a follower does with it."
	)
	channel := command.ChannelSpec{Flags: command.ChannelPublish, First: 1, Last: 1}
	return []*command.Spec{
		{Name: "publish", Usage: "channel message", Summary: "Send a message to the subscribers of a channel", Since: "2.0.0",
			Spread:     command.Spread{Scope: command.ScopeShared},
			Group:      "pubsub",
			Complexity: "O(N+M) where N is the number of clients subscribed to the channel and M is the number of patterns that any client has subscribed to.",
			Flags:      flags, Channels: channel, Handler: machine.Handler(publishCommand), Differs: differs},
		{Name: "spublish", Usage: "shardchannel message", Summary: "Send a message to the subscribers of a shard channel", Since: "7.0.0",
			Group: "pubsub", Complexity: "O(N) where N is the number of clients subscribed to the shard channel.",
			Flags: flags, Keys: command.OneKey(command.NotKey), Channels: channel,
			Handler: machine.Handler(spublishCommand), Differs: differs},
	}
}

// publicationsPerEntry is the number of messages after which an entry does not start another item. The
// work for a message depends on the subscribers of each node, so it cannot be counted like other work, which must be the
// same everywhere.
const publicationsPerEntry = 500

func publishCommand(ctx *machine.Context) {
	publish(ctx, false)
	call.AsIs(&ctx.Context)
}

func spublishCommand(ctx *machine.Context) {
	publish(ctx, true)
	call.OnlySince70(&ctx.Context)
}

// publish answers with the number of subscribers that receive the message. In a script it answers with 0, because a script must have
// the same result on all nodes, and each node knows only approximately how many subscribers the others have. The same goes
// for a command with a RAFT ONCE token.
func publish(ctx *machine.Context, shard bool) {
	if ctx.State.Level >= call.LevelAllWork {
		countPublication(ctx)
	}
	_, hasToken := ctx.Out.(machine.Keeper)
	sameEverywhere := ctx.Scripted || hasToken
	p := Publication{Channel: ctx.Args[1], Message: ctx.Args[2], Shard: shard, Counted: !sameEverywhere && ctx.Out != reply.Discard}
	receivers := Of(ctx.Machine).announce(p)
	if sameEverywhere {
		receivers = 0
	}
	ctx.Out.Int(int64(receivers))
}

// countPublication counts a message toward publicationsPerEntry.
func countPublication(ctx *machine.Context) {
	ctx.Machine.Entry().Work += ctx.State.EntryWork() / publicationsPerEntry
}
