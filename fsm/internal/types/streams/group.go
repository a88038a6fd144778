package streams

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamGroupCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "xgroup", Group: "stream", Since: "5.0.0", Summary: "Manage the consumer groups of a stream", Sub: xgroupCommands()},
		{Name: "xack", Usage: "key group id [id ...]", Group: "stream", Since: "5.0.0",
			Complexity: "O(log(N)) for each id, N being pending",
			Summary:    "Acknowledge entries, which are then no longer pending", Flags: command.Write | command.Fast,
			Keys: command.OneKey(command.RW | command.Update), Handler: call.Handler(xackCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "xpending", Usage: "key group filters=[[IDLE min-idle-time] start:string end:string count [consumer]]", Group: "stream",
			Since: "5.0.0", Complexity: "O(log(N) + M) for M entries looked at of N that are pending; O(C) for C consumers without a range",
			Summary: "Return information about the pending entries of a consumer group", Flags: command.ReadOnly,
			Keys: command.OneKey(command.RO | command.Access),
			Tips: []string{"nondeterministic_output"}, Handler: call.Handler(xpendingCommand)},
	}
}

func xgroupCommands() []*command.Spec {
	const write = command.Write
	insert := command.KeyAt(2, command.RW|command.Insert)
	remove := command.KeyAt(2, command.RW|command.Delete)
	return []*command.Spec{
		{Name: "create", Usage: "key groupname <id | $> [MKSTREAM] [ENTRIESREAD entries_read]", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Create a consumer group that begins after an ID",
			Flags:   write | command.DenyOOM, Keys: insert, Handler: call.Handler(xgroupCreateCommand),
			Replicate: call.Replicator(asGroupChange)},
		{Name: "createconsumer", Usage: "key groupname consumername", Since: "6.2.0", Complexity: "O(1)",
			Summary: "Create a consumer of a group", Flags: write | command.DenyOOM, Keys: insert,
			Handler:   call.Handler(xgroupCreateconsumerCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "delconsumer", Usage: "key groupname consumername", Since: "5.0.0", Complexity: "O(N) for N entries that are pending for it",
			Summary: "Delete a consumer, and return the number of its pending entries", Flags: write, Keys: remove,
			Handler: call.Handler(xgroupDelconsumerCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "destroy", Usage: "key groupname", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Delete a consumer group", Flags: write, Keys: remove, Handler: call.Handler(xgroupDestroyCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "setid", Usage: "key groupname <id | $> [ENTRIESREAD entries_read]", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Set the ID after which a consumer group continues", Flags: write,
			Keys: command.KeyAt(2, command.RW|command.Update), Handler: call.Handler(xgroupSetidCommand),
			Replicate: call.Replicator(asGroupChange)},
		command.HelpSub("5.0.0", call.Handler(call.Help)),
	}
}

// groupOptions holds the options of XGROUP CREATE and SETID.
type groupOptions struct {
	createStream bool  // MKSTREAM
	read         int64 // ENTRIESREAD
}

// entriesRead returns the entries-read counter for a group of s.
func (o *groupOptions) entriesRead(ctx *call.Context, s *stream.Stream) int64 {
	if ctx.Dialect().Streams.LimitsEntriesRead && o.read != stream.ReadUnknown {
		return int64(min(uint64(o.read), s.EntriesAdded))
	}
	return o.read
}

// parseGroupOptions parses the options after the id, or replies with an error.
func parseGroupOptions(ctx *call.Context, create bool) (o groupOptions, ok bool) {
	o.read = stream.ReadUnknown
	for i := 5; i < len(ctx.Args); i++ {
		switch {
		case create && command.IsWord(ctx.Args[i], "MKSTREAM"):
			o.createStream = true
		case command.IsWord(ctx.Args[i], "ENTRIESREAD") && i+1 < len(ctx.Args):
			i++
			o.read, ok = ctx.Integer(ctx.Args[i])
			if !ok {
				return o, false
			}
			if ctx.State.Foreign && ctx.HasRedis8() { // the counter may have overflowed at the other server
				o.read = max(o.read, stream.ReadUnknown)
			}
			if o.read < 0 && o.read != stream.ReadUnknown {
				ctx.Out.Error(errEntriesRead)
				return o, false
			}
		default:
			ctx.Out.Error(call.ErrSubcommand(ctx))
			return o, false
		}
	}
	return o, true
}

// groupStream looks up the stream that XGROUP changes, or replies with an error.
func groupStream(ctx *call.Context) (s *stream.Stream, ok bool) {
	s, ok = lookupStream(ctx, ctx.Args[2])
	if ok && s == nil {
		ctx.Out.Error(errGroupNoKey)
	}
	return s, ok && s != nil
}

// existingGroup looks up the stream and the group that XGROUP changes, and returns both in writable form. If either does not exist, it
// replies with an error.
func existingGroup(ctx *call.Context) (g *stream.Group, s *stream.Stream, ok bool) {
	s, ok = groupStream(ctx)
	if !ok {
		return nil, nil, false
	}
	if s.Group(ctx.Args[3]) == nil {
		ctx.Out.Error(errNoGroupOfKey(ctx.Args[3], ctx.Args[2]))
		return nil, nil, false
	}
	s = writableStream(ctx, ctx.Args[2], s)
	return s.WritableGroup(ctx.DB.Memory(), ctx.Args[3]), s, true
}

func xgroupCreateCommand(ctx *call.Context) {
	o, ok := parseGroupOptions(ctx, true)
	if !ok {
		return
	}
	key, name := ctx.Args[2], ctx.Args[3]
	s, ok := lookupStream(ctx, key)
	switch {
	case !ok:
		return
	case s == nil && !o.createStream:
		ctx.Out.Error(errGroupNoKey)
		return
	case len(ctx.Args) > 8:
		ctx.Out.Error(call.ErrSubcommand(ctx))
		return
	}
	var id stream.ID
	if string(ctx.Args[4]) != "$" {
		id, ok = parseID(ctx, ctx.Args[4])
		if !ok {
			return
		}
	} else if s != nil {
		id = s.LastID
	}
	isNewStream := s == nil
	if isNewStream {
		s = newStream(ctx)
		putStream(ctx, key, s)
	} else {
		s = writableStream(ctx, key, s)
	}
	created := s.CreateGroup(ctx.DB.Memory(), name, id, o.entriesRead(ctx, s))
	if !created {
		ctx.Out.Error(errBusyGroup)
		return
	}
	if isNewStream {
		ctx.Touched(key)
	} else {
		countChange(ctx)
	}
	ctx.Event(call.EventStream, "xgroup-create", key)
	ctx.Out.Status("OK")
}

func xgroupSetidCommand(ctx *call.Context) {
	o, ok := parseGroupOptions(ctx, false)
	if !ok {
		return
	}
	g, s, ok := existingGroup(ctx)
	if !ok {
		return
	}
	if len(ctx.Args) != 5 && len(ctx.Args) != 7 {
		ctx.Out.Error(call.ErrSubcommand(ctx))
		return
	}
	id := s.LastID
	if string(ctx.Args[4]) != "$" {
		id, ok = parseLooseID(ctx, ctx.Args[4], 0)
		if !ok {
			return
		}
	}
	g.LastID = id
	g.EntriesRead = o.entriesRead(ctx, s)
	countChange(ctx)
	ctx.Event(call.EventStream, "xgroup-setid", ctx.Args[2])
	ctx.Out.Status("OK")
}

func xgroupDestroyCommand(ctx *call.Context) {
	s, ok := groupStream(ctx)
	if !ok {
		return
	}
	key, name := ctx.Args[2], ctx.Args[3]
	if s.Group(name) == nil {
		ctx.Out.Int(0)
		return
	}
	writableStream(ctx, key, s).DestroyGroup(name)
	ctx.Touched(key) // unblocks commands that wait for entries of the group
	ctx.Event(call.EventStream, "xgroup-destroy", key)
	ctx.Out.Int(1)
}

func xgroupCreateconsumerCommand(ctx *call.Context) {
	g, _, ok := existingGroup(ctx)
	if !ok {
		return
	}
	if g.Consumer(ctx.Args[4]) != nil {
		ctx.Out.Int(0)
		return
	}
	seeConsumer(ctx, g, ctx.Args[4])
	countChange(ctx)
	ctx.Event(call.EventStream, "xgroup-createconsumer", ctx.Args[2])
	ctx.Out.Int(1)
}

func xgroupDelconsumerCommand(ctx *call.Context) {
	g, _, ok := existingGroup(ctx)
	if !ok {
		return
	}
	if c := g.Consumer(ctx.Args[4]); c != nil {
		ctx.Spend(int64(c.PendingCount()) * call.WorkFind)
	}
	pending, found := g.DeleteConsumer(ctx.DB.Memory(), ctx.Args[4])
	if found {
		countChange(ctx)
		ctx.Event(call.EventStream, "xgroup-delconsumer", ctx.Args[2])
	}
	ctx.Out.Int(int64(pending))
}

func xackCommand(ctx *call.Context) {
	key, name := ctx.Args[1], ctx.Args[2]
	s, ok := sourceStream(ctx, key)
	if !ok {
		return
	}
	if s == nil || s.Group(name) == nil {
		ctx.Out.Int(0)
		return
	}
	ids, ok := parseIDs(ctx, ctx.Args[3:])
	if !ok {
		return
	}
	g := writableStream(ctx, key, s).WritableGroup(ctx.DB.Memory(), name)
	n := 0
	for _, id := range ids {
		wasPending := g.Ack(ctx.DB.Memory(), id)
		if wasPending {
			n++
			countChange(ctx)
		}
	}
	ctx.Out.Int(int64(n))
}

// pendingFilter holds the arguments of XPENDING that select entries.
type pendingFilter struct {
	from, to stream.ID
	count    int64
	idle     int64  // minimum ms since the last delivery
	consumer []byte // nil for all
}

func xpendingCommand(ctx *call.Context) {
	var q pendingFilter
	if len(ctx.Args) > 3 {
		var ok bool
		q, ok = parsePending(ctx)
		if !ok {
			return
		}
	}
	s, ok := lookupStream(ctx, ctx.Args[1])
	if !ok {
		return
	}
	var g *stream.Group
	if s != nil {
		g = s.Group(ctx.Args[2])
	}
	switch {
	case g == nil:
		ctx.Out.Error(errNoGroup(ctx.Args[1], ctx.Args[2]))
	case len(ctx.Args) == 3:
		pendingSummary(ctx, g)
	default:
		pendingList(ctx, g, &q)
	}
}

func parsePending(ctx *call.Context) (q pendingFilter, ok bool) {
	if len(ctx.Args) < 6 || len(ctx.Args) > 9 {
		ctx.Out.Error(call.ErrSyntax)
		return q, false
	}
	at := 3
	if command.IsWord(ctx.Args[3], "IDLE") {
		q.idle, ok = ctx.Integer(ctx.Args[4])
		if !ok {
			return q, false
		}
		if len(ctx.Args) < 8 {
			ctx.Out.Error(call.ErrSyntax)
			return q, false
		}
		at += 2
	}
	q.count, ok = ctx.Integer(ctx.Args[at+2])
	if !ok {
		return q, false
	}
	q.from, ok = parseBound(ctx, ctx.Args[at], false)
	if !ok {
		return q, false
	}
	q.to, ok = parseBound(ctx, ctx.Args[at+1], true)
	if !ok {
		return q, false
	}
	if at+3 < len(ctx.Args) {
		q.consumer = ctx.Args[at+3]
	}
	return q, true
}

// pendingSummary replies with the number of pending entries, the range of their ids, and the number for each consumer.
func pendingSummary(ctx *call.Context, g *stream.Group) {
	ctx.Spend(int64(g.Consumers()) * call.WorkFind)
	ctx.Out.Array(4)
	ctx.Out.Int(int64(g.PendingCount()))
	first, hasPending := g.NextPending(stream.ID{})
	if !hasPending {
		ctx.Out.Null()
		ctx.Out.Null()
		ctx.Out.NullArray()
		return
	}
	streamID(ctx, first.ID)
	streamID(ctx, g.LastPendingID())
	busy := 0
	g.EachConsumer(func(c *stream.Consumer) {
		if c.PendingCount() > 0 {
			busy++
		}
	})
	ctx.Out.Array(busy)
	g.EachConsumer(func(c *stream.Consumer) {
		if n := c.PendingCount(); n > 0 {
			ctx.Out.Array(2)
			ctx.Out.Text(c.Name())
			ctx.Out.Bulk(strconv.AppendInt(ctx.Digits[:0], int64(n), 10))
		}
	})
}

// pendingList replies with the pending entries that the filter selects.
func pendingList(ctx *call.Context, g *stream.Group, q *pendingFilter) {
	var c *stream.Consumer
	if q.consumer != nil {
		c = g.Consumer(q.consumer)
		if c == nil {
			ctx.Out.Array(0)
			return
		}
	}
	var found []stream.Pending
	if q.count > 0 {
		g.EachPending(c, q.from, func(p stream.Pending) bool {
			ctx.Spend(call.WorkVisit)
			if p.ID.Compare(q.to) > 0 {
				return false
			}
			if q.idle == 0 || idleSince(ctx, p.DeliveryTime) >= q.idle {
				found = append(found, p)
			}
			return int64(len(found)) < q.count
		})
	}
	ctx.Spend(int64(len(found)) * call.WorkFind)
	ctx.Out.Array(len(found))
	for i := range found {
		p := &found[i]
		ctx.Out.Array(4)
		streamID(ctx, p.ID)
		ctx.Out.Text(p.Consumer())
		ctx.Out.Int(max(0, idleSince(ctx, p.DeliveryTime)))
		ctx.Out.Int(int64(p.DeliveryCount))
	}
}
