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
		differs = "Subscribers on all nodes get the message, and are counted in the reply. " +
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

// publish answers with the number of subscribers that receive the message. Usually only the node that answers counts them. But in a script, and
// with a RAFT ONCE token, all nodes must have the same reply, so they take it from the census.
func publish(ctx *machine.Context, shard bool) {
	if ctx.State.Level >= call.LevelAllWork {
		countPublication(ctx)
	}
	ms := Of(ctx.Machine)
	p := Publication{Channel: ctx.Args[1], Message: ctx.Args[2], Shard: shard}
	if _, hasToken := ctx.Out.(machine.Keeper); !ctx.Scripted && !hasToken {
		p.Counted = ctx.Out != reply.Discard
		ctx.Out.Int(int64(ms.announce(p)))
		return
	}
	receivers := 0
	if out, ok := ctx.Out.(ignorable); ctx.State.Level >= call.LevelDefaults && !(ok && out.IsIgnored()) {
		receivers = ms.count(ctx, &p)
	}
	ms.announce(p)
	ctx.Out.Int(int64(receivers))
}

// An ignorable is a sink for the reply to a script's command.
type ignorable interface {
	// IsIgnored reports whether the script discards the reply.
	IsIgnored() bool
}

// countPublication counts a message toward publicationsPerEntry.
func countPublication(ctx *machine.Context) {
	ctx.Machine.Entry().Work += ctx.State.EntryWork() / publicationsPerEntry
}
