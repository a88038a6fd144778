package streams

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamInfoCommands() []*command.Spec {
	key := command.KeyAt(2, command.RO|command.Access)
	return []*command.Spec{
		{Name: "xinfo", Group: "stream", Since: "5.0.0", Summary: "A container for commands that describe streams", Sub: []*command.Spec{
			{Name: "consumers", Usage: "key groupname", Since: "5.0.0", Complexity: "O(N) for N consumers",
				Summary: "List the consumers of a group", Flags: command.ReadOnly, Keys: key,
				Tips: []string{"nondeterministic_output"}, Handler: call.Handler(xinfoConsumersCommand)},
			{Name: "groups", Usage: "key", Since: "5.0.0", Complexity: "O(N) for N groups",
				Summary: "List the consumer groups of a stream", Flags: command.ReadOnly, Keys: key,
				Handler: call.Handler(xinfoGroupsCommand)},
			{Name: "stream", Usage: "key [FULL [COUNT count]]", Since: "5.0.0", Complexity: "O(N) for N nodes of some hundred entries",
				Summary: "Return information about a stream", Flags: command.ReadOnly,
				Keys: key, Handler: call.Handler(xinfoStreamCommand)},
			command.HelpSub("5.0.0", call.Handler(call.Help)),
		}},
	}
}

func xinfoConsumersCommand(ctx *call.Context) {
	s, ok := existingStream(ctx, ctx.Args[2])
	if !ok {
		return
	}
	g := s.Group(ctx.Args[3])
	if g == nil {
		ctx.Out.Error(errNoGroupOfKey(ctx.Args[3], ctx.Args[2]))
		return
	}
	ctx.Spend(int64(g.Consumers()) * workEntry)
	ctx.Out.Array(g.Consumers())
	g.EachConsumer(func(c *stream.Consumer) {
		withActive := beginConsumer(ctx, 3)
		ctx.Out.Text("name")
		ctx.Out.Text(c.Name())
		answerCount(ctx, "pending", c.PendingCount())
		ctx.Out.Text("idle")
		ctx.Out.Int(max(0, idleSince(ctx, c.SeenTime)))
		if withActive {
			ctx.Out.Text("inactive")
			ctx.Out.Int(inactiveFor(ctx, c))
		}
	})
}

// beginConsumer begins the map for a consumer. If the dialect tracks active times, the map has room for one more pair,
// and withActive is true.
func beginConsumer(ctx *call.Context, pairs int) (withActive bool) {
	withActive = ctx.Dialect().Streams.ActiveTimes
	if withActive {
		pairs++
	}
	ctx.Out.Map(pairs)
	return withActive
}

// inactiveFor returns how many ms ago a consumer last got an entry, or stream.NeverActive.
func inactiveFor(ctx *call.Context, c *stream.Consumer) int64 {
	if c.ActiveTime() == stream.NeverActive {
		return stream.NeverActive
	}
	return max(0, idleSince(ctx, c.ActiveTime()))
}

// answerCount replies with a name and a number.
func answerCount[T int | uint64](ctx *call.Context, what string, n T) {
	ctx.Out.Text(what)
	ctx.Out.Int(int64(n))
}

func xinfoGroupsCommand(ctx *call.Context) {
	s, ok := existingStream(ctx, ctx.Args[2])
	if !ok {
		return
	}
	ctx.Spend(int64(s.Groups()) * 2 * workEntry)
	ctx.Out.Array(s.Groups())
	s.EachGroup(func(g *stream.Group) {
		ctx.Out.Map(6)
		ctx.Out.Text("name")
		ctx.Out.Text(g.Name())
		answerCount(ctx, "consumers", g.Consumers())
		answerCount(ctx, "pending", g.PendingCount())
		groupProgress(ctx, s, g)
	})
}

// groupProgress replies with the progress of a group: its last id, the entries read, and the lag.
func groupProgress(ctx *call.Context, s *stream.Stream, g *stream.Group) {
	ctx.Out.Text("last-delivered-id")
	streamID(ctx, g.LastID)
	ctx.Out.Text("entries-read")
	intOrNull(ctx, g.EntriesRead, g.EntriesRead != stream.ReadUnknown)
	ctx.Out.Text("lag")
	lag, known := s.Lag(g)
	if ctx.Dialect().Streams.LagOverGaps {
		lag, known = g.LagOverGaps(s)
	}
	intOrNull(ctx, lag, known)
}

func intOrNull(ctx *call.Context, n int64, ok bool) {
	if ok {
		ctx.Out.Int(n)
	} else {
		ctx.Out.Null()
	}
}

func xinfoStreamCommand(ctx *call.Context) {
	s, ok := existingStream(ctx, ctx.Args[2])
	if !ok {
		return
	}
	ctx.Spend(int64(s.Nodes()) * call.WorkVisit) // for Stream.RadixNodes
	options := ctx.Args[3:]
	if len(options) == 0 {
		spendEnd(ctx, s, false)
		spendEnd(ctx, s, true)
		beginStream(ctx, s, 3)
		answerCount(ctx, "groups", s.Groups())
		ctx.Out.Text("first-entry")
		endOfStream(ctx, s, false)
		ctx.Out.Text("last-entry")
		endOfStream(ctx, s, true)
		return
	}
	hasCount := len(options) == 3 && command.IsWord(options[1], "COUNT")
	valid := (len(options) == 1 || hasCount) && command.IsWord(options[0], "FULL")
	if !valid {
		ctx.Out.Error(call.ErrSubcommand(ctx))
		return
	}
	const defaultCount = 10
	count := int64(defaultCount)
	if len(options) == 3 {
		count, ok = ctx.Integer(options[2])
		if !ok {
			return
		}
		if count < 0 {
			count = defaultCount
		}
	}
	spendFull(ctx, s, count)
	beginStream(ctx, s, 2)
	ctx.Out.Text("entries")
	streamRange(ctx, s, stream.ID{}, stream.MaxID(), count, false)
	ctx.Out.Text("groups")
	ctx.Out.Array(s.Groups())
	s.EachGroup(func(g *stream.Group) { fullGroup(ctx, s, g, count) })
}

// spendFull counts the work of XINFO STREAM FULL. Each list of entries in the reply has at most count items, unless count is 0.
func spendFull(ctx *call.Context, s *stream.Stream, count int64) {
	spendRange(ctx, s, stream.ID{}, stream.MaxID(), count, false, workEntry)
	shown := func(pending int) int64 {
		if count > 0 {
			return min(int64(pending), count)
		}
		return int64(pending)
	}
	s.EachGroup(func(g *stream.Group) {
		ctx.Spend((2 + shown(g.PendingCount())) * workEntry)
		g.EachConsumer(func(c *stream.Consumer) { ctx.Spend((1 + shown(c.PendingCount())) * workEntry) })
	})
}

// beginStream begins the map of XINFO STREAM, and writes the pairs that it has both with and without FULL. The caller must write another
// extraPairs pairs.
func beginStream(ctx *call.Context, s *stream.Stream, extraPairs int) {
	const totals, ofProducers = 7, 6
	if !ctx.Dialect().Streams.ShowsProducers {
		ctx.Out.Map(totals + extraPairs)
		streamTotals(ctx, s)
		return
	}
	ctx.Out.Map(totals + ofProducers + extraPairs)
	streamTotals(ctx, s)
	producers, records := s.Producers.Len()
	answerCount(ctx, "idmp-duration", s.Producers.Retention().Seconds)
	answerCount(ctx, "idmp-maxsize", s.Producers.Retention().Records)
	answerCount(ctx, "pids-tracked", producers)
	answerCount(ctx, "iids-tracked", records)
	answerCount(ctx, "iids-added", s.Producers.Added)
	answerCount(ctx, "iids-duplicates", s.Producers.Duplicates)
}

// streamTotals replies with the seven pairs that describe the stream as a whole.
func streamTotals(ctx *call.Context, s *stream.Stream) {
	answerCount(ctx, "length", s.Len())
	answerCount(ctx, "radix-tree-keys", s.Nodes())
	answerCount(ctx, "radix-tree-nodes", s.RadixNodes())
	ctx.Out.Text("last-generated-id")
	streamID(ctx, s.LastID)
	ctx.Out.Text("max-deleted-entry-id")
	streamID(ctx, s.MaxDeletedID)
	ctx.Out.Text("entries-added")
	ctx.Out.Int(int64(s.EntriesAdded))
	ctx.Out.Text("recorded-first-entry-id")
	streamID(ctx, s.FirstID)
}

// endOfStream replies with the stream's first entry, or with its last entry if newest is set. It replies with null if there are no entries.
func endOfStream(ctx *call.Context, s *stream.Stream, newest bool) {
	found := false
	s.Range(stream.ID{}, stream.MaxID(), newest, func(e *stream.Entry) bool {
		streamEntry(ctx, e)
		found = true
		return false
	})
	if !found {
		ctx.Out.Null()
	}
}

// fullGroup replies with everything about a group. It shows up to count pending entries of the group and of each consumer,
// or all of them if count is 0.
func fullGroup(ctx *call.Context, s *stream.Stream, g *stream.Group, count int64) {
	ctx.Out.Map(7)
	ctx.Out.Text("name")
	ctx.Out.Text(g.Name())
	groupProgress(ctx, s, g)
	answerCount(ctx, "pel-count", g.PendingCount())
	ctx.Out.Text("pending")
	fullPending(ctx, g, nil, g.PendingCount(), count)
	ctx.Out.Text("consumers")
	ctx.Out.Array(g.Consumers())
	g.EachConsumer(func(c *stream.Consumer) {
		withActive := beginConsumer(ctx, 4)
		ctx.Out.Text("name")
		ctx.Out.Text(c.Name())
		ctx.Out.Text("seen-time")
		ctx.Out.Int(c.SeenTime)
		if withActive {
			ctx.Out.Text("active-time")
			ctx.Out.Int(c.ActiveTime())
		}
		answerCount(ctx, "pel-count", c.PendingCount())
		ctx.Out.Text("pending")
		fullPending(ctx, g, c, c.PendingCount(), count)
	})
}

// fullPending replies with the pending entries of the consumer c, or of the whole group if c is nil. There are n of them. It shows up to
// count, or all of them if count is 0.
func fullPending(ctx *call.Context, g *stream.Group, c *stream.Consumer, n int, count int64) {
	if count > 0 {
		n = int(min(int64(n), count))
	}
	ctx.Out.Array(n)
	if n == 0 {
		return
	}
	g.EachPending(c, stream.ID{}, func(p stream.Pending) bool {
		elements := 4
		if c != nil {
			elements = 3
		}
		ctx.Out.Array(elements)
		streamID(ctx, p.ID)
		if c == nil {
			ctx.Out.Text(p.Consumer())
		}
		ctx.Out.Int(p.DeliveryTime)
		ctx.Out.Int(int64(p.DeliveryCount))
		n--
		return n > 0
	})
}
