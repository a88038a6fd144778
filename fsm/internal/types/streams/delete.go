package streams

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamDeleteCommands() []*command.Spec {
	const (
		options = "condition=[KEEPREF | DELREF | ACKED] ids=IDS numids:integer id [id ...]"
		cost    = "O(1) for each id; O(G) for G groups with DELREF or ACKED"
		flags   = command.Write | command.Fast
	)
	return []*command.Spec{
		{Name: "xackdel", Usage: "key group " + options, Group: "stream", Since: "8.2.0", Level: call.LevelRedis8, Complexity: cost,
			Summary: "Acknowledge pending entries, and remove them from the stream", Flags: flags,
			Keys: command.OneKey(command.RW | command.Update | command.Delete), Handler: call.Handler(xackdelCommand),
			Replicate: call.Replicator(call.ByHandler)},
		{Name: "xdelex", Usage: "key " + options, Group: "stream", Since: "8.2.0", Level: call.LevelRedis8, Complexity: cost,
			Summary: "Remove entries from a stream, with regard to its consumer groups", Flags: flags,
			Keys: command.OneKey(command.RW | command.Delete), Handler: call.Handler(xdelexCommand),
			Replicate: call.Replicator(call.ByHandler)},
	}
}

// The replies of XDELEX and XACKDEL for one id.
const (
	entryMissing = -1
	entryDeleted = 1
	entryKept    = 2 // because a group refers to it
)

// A deletion is the state of an XDELEX or XACKDEL.
type deletion struct {
	policy  refPolicy
	ids     []stream.ID
	stream  *stream.Stream // writable
	deleted []stream.ID
}

func xdelexCommand(ctx *call.Context) {
	var d deletion
	s, ok := lookupStream(ctx, ctx.Args[1])
	if !ok || !d.begin(ctx, s, ctx.Args[2:]) {
		return
	}
	refs := d.plan(ctx)
	ctx.Out.Array(len(d.ids))
	for _, id := range d.ids {
		switch {
		case !refs.release(ctx, d.stream, id):
			ctx.Out.Int(entryKept)
		case d.delete(ctx, id):
			countChange(ctx)
			ctx.Out.Int(entryDeleted)
		default:
			ctx.Out.Int(entryMissing)
		}
	}
	d.end(ctx)
}

func xackdelCommand(ctx *call.Context) {
	var d deletion
	name := ctx.Args[2]
	s, ok := sourceStream(ctx, ctx.Args[1])
	if s != nil && s.Group(name) == nil {
		s = nil
	}
	if !ok || !d.begin(ctx, s, ctx.Args[3:]) {
		return
	}
	g := d.stream.WritableGroup(ctx.DB.Memory(), name)
	refs := d.plan(ctx)
	ctx.Out.Array(len(d.ids))
	for _, id := range d.ids {
		if !acknowledge(ctx, g, name, id) {
			ctx.Out.Int(entryMissing)
			continue
		}
		countChange(ctx)
		if refs.release(ctx, d.stream, id) {
			d.delete(ctx, id)
			ctx.Out.Int(entryDeleted) // even if it was gone before
		} else {
			ctx.Out.Int(entryKept)
		}
	}
	d.end(ctx)
}

// begin parses the options and the ids. It replies and returns false if they are invalid, or if s is nil.
func (d *deletion) begin(ctx *call.Context, s *stream.Stream, args [][]byte) (ok bool) {
	words, problem := d.parse(args)
	switch {
	case problem != "":
		ctx.Out.Error(problem)
	case s == nil:
		ctx.Out.Array(len(words))
		for range words {
			ctx.Out.Int(entryMissing)
		}
	default:
		d.ids, ok = parseIDs(ctx, words)
		if ok {
			d.stream = writableStream(ctx, ctx.Args[1], s)
		}
	}
	return ok
}

// parse sets the policy, and returns the arguments that are ids. If IDS is given more than once, the last list wins.
func (d *deletion) parse(args [][]byte) (ids [][]byte, problem string) {
	for len(args) > 0 {
		if d.policy.parse(args[0]) {
			args = args[1:]
			continue
		}
		if !command.IsWord(args[0], "IDS") || len(args) < 2 {
			return nil, call.ErrSyntax
		}
		n, ok := number.ParseInt(args[1])
		switch {
		case !ok || n < 1:
			return nil, errIDCount
		case n > int64(len(args)-2):
			return nil, errIDsMissing
		default:
			ids, args = args[2:2+n], args[2+n:]
		}
	}
	return ids, "" // the arity guarantees that IDS was given
}

// plan counts the work of the deletion, and returns the groups' references to the stream's entries.
func (d *deletion) plan(ctx *call.Context) references {
	spendEntries(ctx, d.stream, d.ids, call.WorkStore)
	refs := referencesOf(ctx, d.stream, d.policy)
	for _, id := range d.ids {
		refs.spend(ctx, id)
	}
	return refs
}

// delete deletes an entry, and reports whether it existed.
func (d *deletion) delete(ctx *call.Context, id stream.ID) bool {
	found := d.stream.Delete(ctx.DB.Memory(), id)
	if found {
		d.deleted = append(d.deleted, id)
	}
	return found
}

// end touches the key, publishes the keyspace event and sends XDEL, if any entries were deleted. The handler has already counted the
// changes.
func (d *deletion) end(ctx *call.Context) {
	if len(d.deleted) > 0 {
		ctx.TouchedN(ctx.Args[1], 0)
		ctx.Event(call.EventStream, "xdel", ctx.Args[1])
		sendDeleted(ctx, d.deleted)
	}
}
