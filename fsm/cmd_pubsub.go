package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/reply"
)

// pubsubCommands are the commands of publish/subscribe that go through the log. They change no key: the log carries a
// message to the subscribers of every node, so that each node has the data that were written before it. Subscriptions belong
// to a node, and package server keeps them.
func pubsubCommands() []*command.Spec {
	const (
		flags   = command.PubSub | command.Loading | command.Stale | command.Fast | command.MayReplicate
		differs = "Subscribers of all nodes get the message and count; in a script or with RAFT ONCE the answer is 0. It goes the way of a write: it needs a leader, and replica-writes says what a follower does with it."
	)
	channel := command.ChannelSpec{Flags: command.ChannelPublish, First: 1, Last: 1}
	return []*command.Spec{
		{Name: "publish", Usage: "channel message", Summary: "Send a message to the subscribers of a channel", Since: "2.0.0",
			Spread:     command.Spread{Scope: command.ScopeShared},
			Group:      "pubsub",
			Complexity: "O(N+M) where N is the number of clients subscribed to the channel and M is the number of patterns that any client has subscribed to.",
			Flags:      flags, Channels: channel, Handler: handler(publishCommand), Differs: differs},
		{Name: "spublish", Usage: "shardchannel message", Summary: "Send a message to the subscribers of a shard channel", Since: "7.0.0",
			Group: "pubsub", Complexity: "O(N) where N is the number of clients subscribed to the shard channel.",
			Flags: flags, Keys: command.OneKey(command.NotKey), Channels: channel,
			Handler: handler(spublishCommand), Differs: differs},
	}
}

// publicationsPerEntry is the number of messages after which an entry ends, once the item with the last of them is done. The
// work for a message depends on the subscribers of each node, so it cannot be counted like other work, which must be the
// same everywhere.
const publicationsPerEntry = 500

func publishCommand(ctx *commandContext) {
	ctx.publish(false)
	call.AsIs(&ctx.Context)
}

func spublishCommand(ctx *commandContext) {
	ctx.publish(true)
	call.OnlySince70(&ctx.Context)
}

// publish answers with the number of subscribers that receive the message. In a script it answers with 0, because a script must have
// the same result on all nodes, and each node knows only approximately how many subscribers the others have. The same goes
// for a command with a token.
func (ctx *commandContext) publish(shard bool) {
	if ctx.state.Level >= call.LevelAllWork {
		ctx.machine.worked += ctx.state.entryWork() / publicationsPerEntry
	}
	_, hasToken := ctx.Out.(*firstRun)
	n := ctx.machine.announce(Publication{Channel: ctx.Args[1], Message: ctx.Args[2], Shard: shard,
		Counted: !ctx.Scripted && !hasToken && ctx.Out != reply.Discard})
	if ctx.Scripted || hasToken {
		n = 0
	}
	ctx.Out.Int(int64(n))
}
