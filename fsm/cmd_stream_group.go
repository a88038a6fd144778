package fsm

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamGroupCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "xgroup", Group: "stream", Since: "5.0.0", Summary: "Manage the consumer groups of a stream", Sub: xgroupCommands()},
		{Name: "xack", Usage: "key group id [id ...]", Group: "stream", Since: "5.0.0", Complexity: "O(log(N)) for each id, N being pending",
			Summary: "Acknowledge entries, which are then no longer pending", Flags: command.Write | command.Fast,
			Keys: command.OneKey(command.RW | command.Update), Handler: handler(xackCommand), Replicate: replicator(asIs)},
		{Name: "xpending", Usage: "key group filters=[[IDLE min-idle-time] start:string end:string count [consumer]]", Group: "stream",
			Since: "5.0.0", Complexity: "O(log(N) + M) for M entries looked at of N that are pending; O(C) for C consumers without a range",
			Summary: "Return information about the pending entries of a consumer group", Flags: command.ReadOnly, Keys: command.OneKey(command.RO | command.Access),
			Tips: []string{"nondeterministic_output"}, Handler: handler(xpendingCommand)},
	}
}

func xgroupCommands() []*command.Spec {
	const w = command.Write
	insert := command.KeyAt(2, command.RW|command.Insert)
	remove := command.KeyAt(2, command.RW|command.Delete)
	return []*command.Spec{
		{Name: "create", Usage: "key groupname <id | $> [MKSTREAM] [ENTRIESREAD entries_read]", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Create a consumer group that begins after an ID",
			Flags:   w | command.DenyOOM, Keys: insert, Handler: handler(xgroupCreateCommand), Replicate: replicator(asIsSince70)},
		{Name: "createconsumer", Usage: "key groupname consumername", Since: "6.2.0", Complexity: "O(1)",
			Summary: "Create a consumer of a group", Flags: w | command.DenyOOM, Keys: insert, Handler: handler(xgroupCreateconsumerCommand),
			Replicate: replicator(asIs)},
		{Name: "delconsumer", Usage: "key groupname consumername", Since: "5.0.0", Complexity: "O(N) for N entries that are pending for it",
			Summary: "Delete a consumer, and return the number of its pending entries", Flags: w, Keys: remove,
			Handler: handler(xgroupDelconsumerCommand), Replicate: replicator(asIs)},
		{Name: "destroy", Usage: "key groupname", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Delete a consumer group", Flags: w, Keys: remove, Handler: handler(xgroupDestroyCommand),
			Replicate: replicator(asIs)},
		{Name: "setid", Usage: "key groupname <id | $> [ENTRIESREAD entries_read]", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Set the ID after which a consumer group continues", Flags: w,
			Keys: command.KeyAt(2, command.RW|command.Update), Handler: handler(xgroupSetidCommand), Replicate: replicator(asIsSince70)},
		command.HelpSub("5.0.0", handler(helpCommand)),
	}
}

// groupOptions are the options of XGROUP CREATE and SETID.
type groupOptions struct {
	make bool  // MKSTREAM
	read int64 // ENTRIESREAD
}

// parseGroupOptions parses the options behind the id, or answers with an error.
func (ctx *commandContext) parseGroupOptions(create bool) (o groupOptions, ok bool) {
	o.read = stream.ReadUnknown
	for i := 5; i < len(ctx.args); i++ {
		switch {
		case create && command.IsWord(ctx.args[i], "MKSTREAM"):
			o.make = true
		case command.IsWord(ctx.args[i], "ENTRIESREAD") && i+1 < len(ctx.args):
			i++
			if o.read, ok = ctx.integer(ctx.args[i]); !ok {
				return o, false
			}
			if o.read < 0 && o.read != stream.ReadUnknown {
				ctx.out.Error(errEntriesRead)
				return o, false
			}
		default:
			ctx.out.Error(ctx.errSubcommand())
			return o, false
		}
	}
	return o, true
}

// groupStream looks up the stream that XGROUP changes, or answers with an error.
func (ctx *commandContext) groupStream() (s *stream.Stream, ok bool) {
	s, ok = ctx.stream(ctx.args[2])
	if ok && s == nil {
		ctx.out.Error(errGroupNoKey)
	}
	return s, ok && s != nil
}

// existingGroup looks up the stream and the group that XGROUP changes, in a form that may be changed, or answers with an
// error.
func (ctx *commandContext) existingGroup() (g *stream.Group, s *stream.Stream, ok bool) {
	s, ok = ctx.groupStream()
	if !ok {
		return nil, nil, false
	}
	if s.Group(ctx.args[3]) == nil {
		ctx.out.Error(errNoGroupOfKey(ctx.args[3], ctx.args[2]))
		return nil, nil, false
	}
	s = ctx.writableStream(ctx.args[2], s)
	return s.WritableGroup(ctx.db.Memory(), ctx.args[3]), s, true
}

func xgroupCreateCommand(ctx *commandContext) {
	o, ok := ctx.parseGroupOptions(true)
	if !ok {
		return
	}
	key, name := ctx.args[2], ctx.args[3]
	s, ok := ctx.stream(key)
	switch {
	case !ok:
		return
	case s == nil && !o.make:
		ctx.out.Error(errGroupNoKey)
		return
	case len(ctx.args) > 8:
		ctx.out.Error(ctx.errSubcommand())
		return
	}
	var id stream.ID
	if string(ctx.args[4]) != "$" {
		if id, ok = ctx.parseID(ctx.args[4]); !ok {
			return
		}
	} else if s != nil {
		id = s.LastID
	}
	made := s == nil
	if made {
		s = stream.New(ctx.db.Memory())
		ctx.putStream(key, s)
	} else {
		s = ctx.writableStream(key, s)
	}
	if !s.CreateGroup(ctx.db.Memory(), name, id, o.read) {
		ctx.out.Error(errBusyGroup)
		return
	}
	if made {
		ctx.touched(key)
	} else {
		ctx.countChange()
	}
	ctx.event(EventStream, "xgroup-create", key)
	ctx.out.Status("OK")
}

func xgroupSetidCommand(ctx *commandContext) {
	o, ok := ctx.parseGroupOptions(false)
	if !ok {
		return
	}
	g, s, ok := ctx.existingGroup()
	if !ok {
		return
	}
	if len(ctx.args) != 5 && len(ctx.args) != 7 {
		ctx.out.Error(ctx.errSubcommand())
		return
	}
	id := s.LastID
	if string(ctx.args[4]) != "$" {
		if id, ok = ctx.parseLooseID(ctx.args[4], 0); !ok {
			return
		}
	}
	g.LastID, g.EntriesRead = id, o.read
	ctx.countChange()
	ctx.event(EventStream, "xgroup-setid", ctx.args[2])
	ctx.out.Status("OK")
}

func xgroupDestroyCommand(ctx *commandContext) {
	s, ok := ctx.groupStream()
	if !ok {
		return
	}
	key, name := ctx.args[2], ctx.args[3]
	if s.Group(name) == nil {
		ctx.out.Int(0)
		return
	}
	ctx.writableStream(key, s).DestroyGroup(name)
	ctx.touched(key) // ends commands that wait for entries of the group
	ctx.event(EventStream, "xgroup-destroy", key)
	ctx.out.Int(1)
}

func xgroupCreateconsumerCommand(ctx *commandContext) {
	g, _, ok := ctx.existingGroup()
	if !ok {
		return
	}
	if g.Consumer(ctx.args[4]) != nil {
		ctx.out.Int(0)
		return
	}
	g.EnsureConsumer(ctx.db.Memory(), ctx.args[4], ctx.now)
	ctx.countChange()
	ctx.event(EventStream, "xgroup-createconsumer", ctx.args[2])
	ctx.out.Int(1)
}

func xgroupDelconsumerCommand(ctx *commandContext) {
	g, _, ok := ctx.existingGroup()
	if !ok {
		return
	}
	if c := g.Consumer(ctx.args[4]); c != nil {
		ctx.spend(int64(c.PendingCount()) * workFind)
	}
	pending, found := g.DeleteConsumer(ctx.db.Memory(), ctx.args[4])
	if found {
		ctx.countChange()
		ctx.event(EventStream, "xgroup-delconsumer", ctx.args[2])
	}
	ctx.out.Int(int64(pending))
}

func xackCommand(ctx *commandContext) {
	key, name := ctx.args[1], ctx.args[2]
	s, ok := ctx.sourceStream(key)
	if !ok {
		return
	}
	if s == nil || s.Group(name) == nil {
		ctx.out.Int(0)
		return
	}
	ids, ok := ctx.parseIDs(ctx.args[3:])
	if !ok {
		return
	}
	g := ctx.writableStream(key, s).WritableGroup(ctx.db.Memory(), name)
	n := 0
	for _, id := range ids {
		if g.Ack(ctx.db.Memory(), id) {
			n++
			ctx.countChange()
		}
	}
	ctx.out.Int(int64(n))
}

// pendingFilter are the arguments of XPENDING that select entries.
type pendingFilter struct {
	from, to stream.ID
	count    int64
	idle     int64  // ms since the last delivery, at least
	consumer []byte // nil for all
}

func xpendingCommand(ctx *commandContext) {
	var q pendingFilter
	if len(ctx.args) > 3 {
		var ok bool
		if q, ok = ctx.parsePending(); !ok {
			return
		}
	}
	s, ok := ctx.stream(ctx.args[1])
	if !ok {
		return
	}
	var g *stream.Group
	if s != nil {
		g = s.Group(ctx.args[2])
	}
	switch {
	case g == nil:
		ctx.out.Error(errNoGroup(ctx.args[1], ctx.args[2]))
	case len(ctx.args) == 3:
		ctx.pendingSummary(g)
	default:
		ctx.pendingList(g, &q)
	}
}

func (ctx *commandContext) parsePending() (q pendingFilter, ok bool) {
	if len(ctx.args) < 6 || len(ctx.args) > 9 {
		ctx.out.Error(errSyntax)
		return q, false
	}
	at := 3
	if command.IsWord(ctx.args[3], "IDLE") {
		if q.idle, ok = ctx.integer(ctx.args[4]); !ok {
			return q, false
		}
		if len(ctx.args) < 8 {
			ctx.out.Error(errSyntax)
			return q, false
		}
		at += 2
	}
	if q.count, ok = ctx.integer(ctx.args[at+2]); !ok {
		return q, false
	}
	if q.from, ok = ctx.parseBound(ctx.args[at], false); !ok {
		return q, false
	}
	if q.to, ok = ctx.parseBound(ctx.args[at+1], true); !ok {
		return q, false
	}
	if at+3 < len(ctx.args) {
		q.consumer = ctx.args[at+3]
	}
	return q, true
}

// pendingSummary answers with the number of pending entries, the range of their ids, and the number for each consumer.
func (ctx *commandContext) pendingSummary(g *stream.Group) {
	ctx.spend(int64(g.Consumers()) * workFind)
	ctx.out.Array(4)
	ctx.out.Int(int64(g.PendingCount()))
	first, any := g.NextPending(stream.ID{})
	if !any {
		ctx.out.Null()
		ctx.out.Null()
		ctx.out.NullArray()
		return
	}
	ctx.streamID(first.ID)
	ctx.streamID(g.LastPendingID())
	busy := 0
	g.EachConsumer(func(c *stream.Consumer) {
		if c.PendingCount() > 0 {
			busy++
		}
	})
	ctx.out.Array(busy)
	g.EachConsumer(func(c *stream.Consumer) {
		if n := c.PendingCount(); n > 0 {
			ctx.out.Array(2)
			ctx.out.Text(c.Name())
			ctx.out.Bulk(strconv.AppendInt(ctx.digits[:0], int64(n), 10))
		}
	})
}

// pendingList answers with the pending entries that the filter selects.
func (ctx *commandContext) pendingList(g *stream.Group, q *pendingFilter) {
	var c *stream.Consumer
	if q.consumer != nil {
		if c = g.Consumer(q.consumer); c == nil {
			ctx.out.Array(0)
			return
		}
	}
	var found []stream.Pending
	if q.count > 0 {
		g.EachPending(c, q.from, func(p stream.Pending) bool {
			ctx.spend(workVisit)
			if p.ID.Compare(q.to) > 0 {
				return false
			}
			if q.idle == 0 || ctx.idle(p.DeliveryTime) >= q.idle {
				found = append(found, p)
			}
			return int64(len(found)) < q.count
		})
	}
	ctx.spend(int64(len(found)) * workFind)
	ctx.out.Array(len(found))
	for i := range found {
		p := &found[i]
		ctx.out.Array(4)
		ctx.streamID(p.ID)
		ctx.out.Text(p.Consumer())
		ctx.out.Int(max(0, ctx.idle(p.DeliveryTime)))
		ctx.out.Int(int64(p.DeliveryCount))
	}
}
