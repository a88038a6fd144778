package streams

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// groupConsumer returns a group of the stream s and one of its consumers, both writable. It creates the consumer
// if it does not exist.
func groupConsumer(ctx *call.Context, key []byte, s *stream.Stream, group, consumer []byte) (*stream.Group, *stream.Consumer) {
	g := s.WritableGroup(ctx.DB.Memory(), group)
	c, created := seeConsumer(ctx, g, consumer)
	if created {
		countChange(ctx)
		ctx.Send("XGROUP", []byte("CREATECONSUMER"), key, group, consumer)
		ctx.Event(call.EventStream, "xgroup-createconsumer", key)
	}
	return g, c
}

// seeConsumer returns the named consumer of the writable group g, and sets its seen time to now. It creates the consumer if necessary. The
// returned consumer is writable.
func seeConsumer(ctx *call.Context, g *stream.Group, name []byte) (c *stream.Consumer, created bool) {
	if !ctx.Dialect().Streams.ActiveTimes {
		return g.EnsureConsumer(ctx.DB.Memory(), name, ctx.Now)
	}
	active := int64(stream.NeverActive)
	c = g.Consumer(name)
	if c != nil {
		active = c.ActiveTime()
	}
	c, created = g.EnsureConsumer(ctx.DB.Memory(), name, ctx.Now)
	c.SetActiveTime(active)
	return c, created
}

// noteAttempt records that a consumer has tried to get entries: it creates the consumer if necessary, and updates its seen time. It does
// nothing unless the dialect tracks active times. s must be writable.
func noteAttempt(ctx *call.Context, key []byte, s *stream.Stream, group, consumer []byte) {
	if ctx.Dialect().Streams.ActiveTimes {
		groupConsumer(ctx, key, s, group, consumer)
	}
}

// markActive sets the active time of a consumer for which the command makes entries pending. It also retries the commands that are blocked
// on the key waiting to claim entries.
func markActive(ctx *call.Context, key []byte, c *stream.Consumer) {
	c.SetActiveTime(ctx.Now)
	ctx.State.Blocked.RetryKey(ctx.DBNumber, key)
}
