package fsm

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamCommands() []*command.Spec {
	const (
		w = command.Write
		r = command.ReadOnly
		f = command.Fast
	)
	read := command.OneKey(command.RO | command.Access)
	update := command.OneKey(command.RW | command.Update)
	remove := command.OneKey(command.RW | command.Delete)
	return []*command.Spec{
		{Name: "xadd", Group: "stream", Since: "5.0.0", Complexity: "O(1), O(N) for N entries that are trimmed",
			Usage: "key [NOMKSTREAM] trim=[<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> " +
				"field value [field value ...]",
			Summary: "Add an entry to a stream", Flags: w | command.DenyOOM | f, Keys: update,
			Tips: []string{"nondeterministic_output"}, Handler: handler(xaddCommand), Replicate: replicator(byHandler)},
		{Name: "xdel", Usage: "key id [id ...]", Group: "stream", Since: "5.0.0", Complexity: "O(1) for each entry",
			Summary: "Remove entries from a stream", Flags: w | f, Keys: remove, Handler: handler(xdelCommand),
			Replicate: replicator(asIs)},
		{Name: "xlen", Usage: "key", Group: "stream", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Return the number of entries of a stream", Flags: r | f, Keys: command.OneKey(command.RO),
			Handler: handler(xlenCommand)},
		{Name: "xrange", Usage: "key start:string end:string [COUNT count]", Group: "stream", Since: "5.0.0",
			Complexity: "O(log(N) + M) for M entries returned of N", Summary: "Return the entries of a range of IDs",
			Flags: r, Keys: read, Handler: handler(xrangeCommand)},
		{Name: "xrevrange", Usage: "key end:string start:string [COUNT count]", Group: "stream", Since: "5.0.0",
			Complexity: "O(log(N) + M) for M entries returned of N", Summary: "Return the entries of a range of IDs, in reverse order",
			Flags: r, Keys: read, Handler: handler(xrevrangeCommand)},
		{Name: "xsetid", Usage: "key last-id [ENTRIESADDED entries_added] [MAXDELETEDID max_deleted_entry_id]", Group: "stream",
			Since: "5.0.0", Complexity: "O(1)", Summary: "Set the last ID of a stream, and its counters",
			Flags: w | command.DenyOOM | f, Keys: update, Handler: handler(xsetidCommand), Replicate: replicator(byHandler),
			Differs: "Of a stream without entries it drops what is left of trimmed ones behind the id. Redis keeps that: " +
				"what is added next may come out of order there, and some of it to no reader of a group."},
		{Name: "xtrim", Usage: "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count]", Group: "stream", Since: "5.0.0",
			Complexity: "O(N) for N entries that are removed", Summary: "Remove entries from the beginning of a stream",
			Flags: w, Keys: remove, Tips: []string{"nondeterministic_output"}, Handler: handler(xtrimCommand),
			Replicate: replicator(asTrim)},
	}
}

func xlenCommand(ctx *commandContext) {
	s, ok := ctx.stream(ctx.args[1])
	switch {
	case !ok:
	case s == nil:
		ctx.out.Int(0)
	default:
		ctx.out.Int(int64(s.Len()))
	}
}

func xrangeCommand(ctx *commandContext)    { ctx.rangeOfStream(ctx.args[2], ctx.args[3], false) }
func xrevrangeCommand(ctx *commandContext) { ctx.rangeOfStream(ctx.args[3], ctx.args[2], true) }

func (ctx *commandContext) rangeOfStream(start, end []byte, reverse bool) {
	from, ok := ctx.parseBound(start, false)
	if !ok {
		return
	}
	to, ok := ctx.parseBound(end, true)
	if !ok {
		return
	}
	count := int64(-1)
	for i := 4; i < len(ctx.args); i += 2 {
		if !command.IsWord(ctx.args[i], "COUNT") || i+1 == len(ctx.args) {
			ctx.out.Error(errSyntax)
			return
		}
		if count, ok = ctx.integer(ctx.args[i+1]); !ok {
			return
		}
		count = max(count, 0)
	}
	switch s, ok := ctx.stream(ctx.args[1]); {
	case !ok:
	case s == nil:
		ctx.out.Array(0)
	case count == 0:
		ctx.out.NullArray()
	default:
		ctx.spendRange(s, from, to, max(count, 0), reverse, workEntry)
		ctx.streamRange(s, from, to, max(count, 0), reverse)
	}
}

func xdelCommand(ctx *commandContext) {
	key := ctx.args[1]
	s, ok := ctx.stream(key)
	if !ok {
		return
	}
	if s == nil {
		ctx.out.Int(0)
		return
	}
	ids, ok := ctx.parseIDs(ctx.args[2:])
	if !ok {
		return
	}
	ctx.spendEntries(s, ids, workFind)
	s = ctx.writableStream(key, s)
	deleted := 0
	for _, id := range ids {
		if s.Delete(ctx.db.Memory(), id) {
			deleted++
			ctx.touched(key)
		}
	}
	if deleted > 0 {
		ctx.event(EventStream, "xdel", key)
	}
	ctx.out.Int(int64(deleted))
}

func xsetidCommand(ctx *commandContext) {
	o, ok := ctx.parseSetID()
	if !ok {
		return
	}
	key := ctx.args[1]
	s, ok := ctx.stream(key)
	if !ok {
		return
	}
	if s == nil {
		ctx.out.Error(errNoSuchKey)
		return
	}
	ctx.spendEnd(s, true)
	if newest, any := s.LastEntryID(); any {
		switch {
		case o.id.Compare(newest) < 0:
			ctx.out.Error(errSetIDTop)
			return
		case o.added != -1 && uint64(s.Len()) > uint64(o.added):
			ctx.out.Error(errSetIDLength)
			return
		}
	}
	s = ctx.writableStream(key, s)
	belowDeleted := o.id.Compare(s.MaxDeletedID) < 0
	s.SetLastID(o.id)
	if o.added != -1 {
		s.EntriesAdded = uint64(o.added)
	}
	if o.deleted != (stream.ID{}) {
		s.MaxDeletedID = o.deleted
	}
	ctx.countChange()
	ctx.sendLastID(s, belowDeleted)
	ctx.event(EventStream, "xsetid", key)
	ctx.out.Status("OK")
}

// setID are the arguments of XSETID.
type setID struct {
	id, deleted stream.ID
	added       int64 // -1 if not given
}

func (ctx *commandContext) parseSetID() (o setID, ok bool) {
	o.added = -1
	if o.id, ok = ctx.parseID(ctx.args[2]); !ok {
		return o, false
	}
	for i := 3; i < len(ctx.args); i += 2 {
		switch {
		case i+1 == len(ctx.args):
			ctx.out.Error(errSyntax)
			return o, false
		case command.IsWord(ctx.args[i], "ENTRIESADDED"):
			if o.added, ok = ctx.integer(ctx.args[i+1]); ok && o.added < 0 {
				ctx.out.Error(errEntriesAdded)
				return o, false
			}
		case command.IsWord(ctx.args[i], "MAXDELETEDID"):
			if o.deleted, ok = ctx.parseID(ctx.args[i+1]); ok && o.id.Compare(o.deleted) < 0 {
				ctx.out.Error(errMaxDeleted)
				return o, false
			}
		default:
			ctx.out.Error(errSyntax)
			return o, false
		}
		if !ok {
			return o, false
		}
	}
	return o, true
}

// stream looks up a stream for reading. It returns nil for a key that does not exist. If the key has another type, stream
// answers with an error and ok is false.
func (ctx *commandContext) stream(key []byte) (s *stream.Stream, ok bool) {
	return ctx.streamAt(ctx.lookupTyped(key, keyspace.TypeStream))
}

// sourceStream is stream for a command that reads the key before it changes anything.
func (ctx *commandContext) sourceStream(key []byte) (s *stream.Stream, ok bool) {
	return ctx.streamAt(ctx.lookupTypedForRead(key, keyspace.TypeStream))
}

func (ctx *commandContext) streamAt(ref keyspace.Ref, found, ok bool) (s *stream.Stream, _ bool) {
	if found && ok {
		s = ctx.db.StreamAt(ref)
		if ctx.writing {
			ctx.spend(int64(s.Groups() / 2)) // updateStreamSizes visits them
		}
	}
	return s, ok
}

// writableStream returns the stream s, which stream returned for key, in a form that may be changed. That is the key's value from
// then on.
func (ctx *commandContext) writableStream(key []byte, s *stream.Stream) *stream.Stream {
	ctx.changedStreams = append(ctx.changedStreams, key)
	w := s.Writable(ctx.db.Memory())
	if w != s {
		ref, _ := ctx.db.Find(key)
		ctx.db.PutStream(key, w, ref.Deadline())
	}
	return w
}

// putStream makes a new stream, which the command may still change, the value of a key that does not exist.
func (ctx *commandContext) putStream(key []byte, s *stream.Stream) {
	ctx.changedStreams = append(ctx.changedStreams, key)
	ctx.db.PutStream(key, s, 0)
}

// updateStreamSizes updates the memory count after the command has changed streams in place.
func (ctx *commandContext) updateStreamSizes() {
	for i, key := range ctx.changedStreams {
		ctx.machine.changedForSenders(ctx.number, key) // changes of groups do not call touched
		if ref, found := ctx.db.Find(key); found {
			ctx.db.Resized(ref)
		}
		ctx.changedStreams[i] = nil
	}
	ctx.changedStreams = ctx.changedStreams[:0]
}

// countChange counts a change that does not affect WATCH, because the entries of the stream are the same.
func (ctx *commandContext) countChange() { ctx.changes++ }

// idle returns how many ms have passed since a time.
func (ctx *commandContext) idle(since int64) int64 { return ctx.now + ctx.elapsed - since }

// streamID answers with an id.
func (ctx *commandContext) streamID(id stream.ID) {
	ctx.scratch = stream.AppendID(ctx.scratch[:0], id)
	ctx.out.Bulk(ctx.scratch)
}

// streamEntry answers with an entry.
func (ctx *commandContext) streamEntry(e *stream.Entry) {
	ctx.out.Array(2)
	ctx.streamID(e.ID)
	ctx.out.Array(2 * e.Len())
	e.Each(func(field, v value.Value) {
		ctx.out.Bulk(field.Bytes(ctx.digits[:]))
		ctx.out.Bulk(v.Bytes(ctx.digits[:]))
	})
}

// fewEntries is the number of entries up to which streamRange collects them before it answers.
const fewEntries = 128

// streamRange answers with the entries of a range, at most count of them unless that is 0. An answer begins with the number
// of entries. A few are collected first; many are counted first and then written, which is faster.
func (ctx *commandContext) streamRange(s *stream.Stream, from, to stream.ID, count int64, reverse bool) {
	if count > 0 && count <= fewEntries {
		entries := make([]stream.Entry, 0, count)
		s.Range(from, to, reverse, func(e *stream.Entry) bool {
			entries = append(entries, *e)
			return len(entries) < cap(entries)
		})
		ctx.out.Array(len(entries))
		for i := range entries {
			ctx.streamEntry(&entries[i])
		}
		return
	}
	n := s.Count(from, to, int(count))
	ctx.out.Array(n)
	if n == 0 {
		return
	}
	s.Range(from, to, reverse, func(e *stream.Entry) bool {
		ctx.streamEntry(e)
		n--
		return n > 0
	})
}

// parseID parses an id, or answers with an error. The second number is 0 if it is missing.
func (ctx *commandContext) parseID(arg []byte) (stream.ID, bool) { return ctx.parseIDOr(arg, 0, nil) }

func (ctx *commandContext) parseIDOr(arg []byte, missing uint64, auto *bool) (stream.ID, bool) {
	id, ok := stream.ParseID(arg, missing, auto)
	if !ok {
		ctx.out.Error(errStreamID)
	}
	return id, ok
}

// parseBound parses the start or the end of a range of ids, or answers with an error. It is an id, "-" for the least one,
// "+" for the greatest one, or "(" and an id that is excluded.
func (ctx *commandContext) parseBound(arg []byte, end bool) (id stream.ID, ok bool) {
	var missing uint64
	step, failure := stream.NextID, errStreamStart
	if end {
		missing, step, failure = ^uint64(0), stream.PrevID, errStreamEnd
	}
	if len(arg) < 2 || arg[0] != '(' {
		return ctx.parseLooseID(arg, missing)
	}
	if id, ok = ctx.parseIDOr(arg[1:], missing, nil); !ok {
		return id, false
	}
	if id, ok = step(id); !ok {
		ctx.out.Error(failure)
	}
	return id, ok
}

// parseLooseID parses an id, "-" or "+".
func (ctx *commandContext) parseLooseID(arg []byte, missing uint64) (id stream.ID, ok bool) {
	switch text, _, _ := bytes.Cut(arg, []byte{0}); {
	case string(text) == "-":
		return stream.ID{}, true
	case string(text) == "+":
		return stream.MaxID(), true
	}
	return ctx.parseIDOr(arg, missing, nil)
}

// parseIDs parses ids, or answers with an error.
func (ctx *commandContext) parseIDs(args [][]byte) ([]stream.ID, bool) {
	ids := make([]stream.ID, len(args))
	for i, arg := range args {
		var ok bool
		if ids[i], ok = ctx.parseID(arg); !ok {
			return nil, false
		}
	}
	return ids, true
}
