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

// seeConsumer returns a consumer of a writable group in a writable form, and records that it was seen now. It creates the consumer
// if necessary.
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

// noteAttempt records in a writable stream that a consumer has tried to get entries, if the dialect tracks active times.
func noteAttempt(ctx *call.Context, key []byte, s *stream.Stream, group, consumer []byte) {
	if ctx.Dialect().Streams.ActiveTimes {
		groupConsumer(ctx, key, s, group, consumer)
	}
}

// markActive records that the command makes entries pending for a consumer. Commands that wait to claim entries then look again.
func markActive(ctx *call.Context, key []byte, c *stream.Consumer) {
	c.SetActiveTime(ctx.Now)
	ctx.State.Blocked.RetryKey(ctx.DBNumber, key)
}
