package streams

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamCommands() []*command.Spec {
	const (
		write    = command.Write
		readOnly = command.ReadOnly
		fast     = command.Fast
	)
	read := command.OneKey(command.RO | command.Access)
	update := command.OneKey(command.RW | command.Update)
	remove := command.OneKey(command.RW | command.Delete)
	return []*command.Spec{
		{Name: "xadd", Group: "stream", Since: "5.0.0", Complexity: "O(1), O(N) for N entries that are trimmed",
			Usage: "key [NOMKSTREAM] condition=[KEEPREF | DELREF | ACKED] idmp=[IDMPAUTO pid:string | IDMP pid:string iid] " +
				"trim=[<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]",
			Summary: "Add an entry to a stream", Flags: write | command.DenyOOM | fast, Keys: update,
			Tips: []string{"nondeterministic_output"}, Handler: call.Handler(xaddCommand), Replicate: call.Replicator(call.ByHandler)},
		{Name: "xdel", Usage: "key id [id ...]", Group: "stream", Since: "5.0.0", Complexity: "O(1) for each entry",
			Summary: "Remove entries from a stream", Flags: write | fast, Keys: remove, Handler: call.Handler(xdelCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "xlen", Usage: "key", Group: "stream", Since: "5.0.0", Complexity: "O(1)",
			Summary: "Return the number of entries of a stream", Flags: readOnly | fast, Keys: command.OneKey(command.RO),
			Handler: call.Handler(xlenCommand)},
		{Name: "xrange", Usage: "key start:string end:string [COUNT count]", Group: "stream", Since: "5.0.0",
			Complexity: "O(log(N) + M) for M entries returned of N", Summary: "Return the entries of a range of IDs",
			Flags: readOnly, Keys: read, Handler: call.Handler(xrangeCommand)},
		{Name: "xrevrange", Usage: "key end:string start:string [COUNT count]", Group: "stream", Since: "5.0.0",
			Complexity: "O(log(N) + M) for M entries returned of N", Summary: "Return the entries of a range of IDs, in reverse order",
			Flags: readOnly, Keys: read, Handler: call.Handler(xrevrangeCommand)},
		{Name: "xsetid", Usage: "key last-id [ENTRIESADDED entries_added] [MAXDELETEDID max_deleted_entry_id]", Group: "stream",
			Since: "5.0.0", Complexity: "O(1)", Summary: "Set the last ID of a stream, and its counters",
			Flags: write | command.DenyOOM | fast, Keys: update, Handler: call.Handler(xsetidCommand),
			Replicate: call.Replicator(call.ByHandler),
			Differs: "On an empty stream, it drops the remains of trimmed entries that come after the ID. Redis keeps them, so " +
				"entries added later may be returned out of order there, and some may never reach a consumer group."},
		{Name: "xtrim", Usage: "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] condition=[KEEPREF | DELREF | ACKED]",
			Group: "stream", Since: "5.0.0",
			Complexity: "O(N) for N entries that are removed", Summary: "Remove entries from the beginning of a stream",
			Flags: write, Keys: remove, Tips: []string{"nondeterministic_output"}, Handler: call.Handler(xtrimCommand),
			Replicate: call.Replicator(call.ByHandler)},
	}
}

func xlenCommand(ctx *call.Context) {
	s, ok := lookupStream(ctx, ctx.Args[1])
	switch {
	case !ok:
	case s == nil:
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(int64(s.Len()))
	}
}

func xrangeCommand(ctx *call.Context)    { rangeOfStream(ctx, ctx.Args[2], ctx.Args[3], false) }
func xrevrangeCommand(ctx *call.Context) { rangeOfStream(ctx, ctx.Args[3], ctx.Args[2], true) }

func rangeOfStream(ctx *call.Context, start, end []byte, reverse bool) {
	from, ok := parseBound(ctx, start, false)
	if !ok {
		return
	}
	to, ok := parseBound(ctx, end, true)
	if !ok {
		return
	}
	count := int64(-1)
	for i := 4; i < len(ctx.Args); i += 2 {
		if !command.IsWord(ctx.Args[i], "COUNT") || i+1 == len(ctx.Args) {
			ctx.Out.Error(call.ErrSyntax)
			return
		}
		count, ok = ctx.Integer(ctx.Args[i+1])
		if !ok {
			return
		}
		count = max(count, 0)
	}
	s, ok := lookupStream(ctx, ctx.Args[1])
	switch {
	case !ok:
	case s == nil:
		ctx.Out.Array(0)
	case count == 0:
		ctx.Out.NullArray()
	default:
		spendRange(ctx, s, from, to, max(count, 0), reverse, workEntry)
		streamRange(ctx, s, from, to, max(count, 0), reverse)
	}
}

func xdelCommand(ctx *call.Context) {
	key := ctx.Args[1]
	s, ok := lookupStream(ctx, key)
	if !ok {
		return
	}
	if s == nil {
		ctx.Out.Int(0)
		return
	}
	ids, ok := parseIDs(ctx, ctx.Args[2:])
	if !ok {
		return
	}
	spendEntries(ctx, s, ids, call.WorkFind)
	s = writableStream(ctx, key, s)
	deleted := 0
	for _, id := range ids {
		existed := s.Delete(ctx.DB.Memory(), id)
		if existed {
			deleted++
			ctx.Touched(key)
		}
	}
	if deleted > 0 {
		ctx.Event(call.EventStream, "xdel", key)
	}
	ctx.Out.Int(int64(deleted))
}

func xsetidCommand(ctx *call.Context) {
	o, ok := parseSetID(ctx)
	if !ok {
		return
	}
	key := ctx.Args[1]
	s, ok := existingStream(ctx, key)
	if !ok {
		return
	}
	belowDeleted := o.id.Compare(s.MaxDeletedID) < 0
	problem := ctx.Dialect().Streams.ErrSetIDBelowDeleted
	if belowDeleted && problem != "" && !ctx.State.Foreign {
		ctx.Out.Error(problem)
		return
	}
	spendEnd(ctx, s, true)
	if newest, hasEntries := s.LastEntryID(); hasEntries {
		switch {
		case o.id.Compare(newest) < 0:
			ctx.Out.Error(errSetIDTop)
			return
		case o.added != -1 && uint64(s.Len()) > uint64(o.added):
			ctx.Out.Error(errSetIDLength)
			return
		}
	}
	s = writableStream(ctx, key, s)
	s.SetLastID(o.id)
	if o.added != -1 {
		s.EntriesAdded = uint64(o.added)
	}
	if o.deleted != (stream.ID{}) {
		s.MaxDeletedID = o.deleted
	}
	countChange(ctx)
	sendLastID(ctx, s, belowDeleted)
	ctx.Event(call.EventStream, "xsetid", key)
	ctx.Out.Status("OK")
}

// setID holds the arguments of XSETID.
type setID struct {
	id, deleted stream.ID
	added       int64 // -1 if not given
}

func parseSetID(ctx *call.Context) (o setID, ok bool) {
	o.added = -1
	o.id, ok = parseID(ctx, ctx.Args[2])
	if !ok {
		return o, false
	}
	for i := 3; i < len(ctx.Args); i += 2 {
		switch {
		case i+1 == len(ctx.Args):
			ctx.Out.Error(call.ErrSyntax)
			return o, false
		case command.IsWord(ctx.Args[i], "ENTRIESADDED"):
			o.added, ok = ctx.Integer(ctx.Args[i+1])
			if ok && o.added < 0 {
				ctx.Out.Error(errEntriesAdded)
				return o, false
			}
		case command.IsWord(ctx.Args[i], "MAXDELETEDID"):
			o.deleted, ok = parseID(ctx, ctx.Args[i+1])
			if ok && o.id.Compare(o.deleted) < 0 {
				ctx.Out.Error(errMaxDeleted)
				return o, false
			}
		default:
			ctx.Out.Error(call.ErrSyntax)
			return o, false
		}
		if !ok {
			return o, false
		}
	}
	return o, true
}

// lookupStream looks up a stream, for reading or writing depending on the command. In either case the caller must call writableStream
// before it changes the stream. s is nil if the key does not exist. If the key has another type, lookupStream replies with an error and ok
// is false.
func lookupStream(ctx *call.Context, key []byte) (s *stream.Stream, ok bool) {
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeStream)
	return streamAt(ctx, ref, found, ok)
}

// existingStream is like lookupStream, but also replies with an error if the key does not exist.
func existingStream(ctx *call.Context, key []byte) (s *stream.Stream, ok bool) {
	s, ok = lookupStream(ctx, key)
	if ok && s == nil {
		ctx.Out.Error(call.ErrNoSuchKey)
	}
	return s, ok && s != nil
}

// streamOfKey returns the stream at a key, or nil. Unlike a lookup, it neither replies nor changes anything.
func streamOfKey(ctx *call.Context, key []byte) *stream.Stream {
	ref, found := ctx.DB.Find(key)
	if !found || ctx.HasExpired(ref) || ref.Type() != keyspace.TypeStream {
		return nil
	}
	return ctx.DB.StreamAt(ref)
}

// sourceStream is like lookupStream, but always looks the key up for reading, even in a write command.
func sourceStream(ctx *call.Context, key []byte) (s *stream.Stream, ok bool) {
	ref, found, ok := ctx.LookupTypedForRead(key, keyspace.TypeStream)
	return streamAt(ctx, ref, found, ok)
}

func streamAt(ctx *call.Context, ref keyspace.Ref, found, ok bool) (s *stream.Stream, _ bool) {
	if found && ok {
		s = ctx.DB.StreamAt(ref)
		if ctx.Writing {
			ctx.Spend(int64(s.Groups() / 2)) // UpdateSizes visits each group
		}
	}
	return s, ok
}

// writableStream returns the stream s, which lookupStream returned for key, in a form that may be changed. That form becomes the
// key's value.
func writableStream(ctx *call.Context, key []byte, s *stream.Stream) *stream.Stream {
	ctx.ChangesInPlace(key)
	w := s.Writable(ctx.DB.Memory())
	if w != s {
		ref, _ := ctx.DB.Find(key)
		ctx.DB.PutStream(key, w, ref.Deadline())
	}
	return w
}

// newStream returns an empty stream, with the current values of the parameters for idempotent producers.
func newStream(ctx *call.Context) *stream.Stream {
	s := stream.New(ctx.DB.Memory())
	s.Producers.SetRetention(ctx.Parameters.Limits.Producers)
	return s
}

// putStream stores a new stream at a key that does not exist. The command may still change the stream afterwards.
func putStream(ctx *call.Context, key []byte, s *stream.Stream) {
	ctx.ChangesInPlace(key)
	ctx.DB.PutStream(key, s, 0)
}

// countChange counts a change without touching the key, so it does not affect WATCH. A command that adds or removes entries must also touch
// the key.
func countChange(ctx *call.Context) { ctx.Result.Changes++ }

// idleSince returns how many ms have passed since a time.
func idleSince(ctx *call.Context, since int64) int64 { return ctx.Now + ctx.Elapsed - since }

// streamID replies with an id.
func streamID(ctx *call.Context, id stream.ID) {
	ctx.Scratch = stream.AppendID(ctx.Scratch[:0], id)
	ctx.Out.Bulk(ctx.Scratch)
}

// streamEntry replies with an entry.
func streamEntry(ctx *call.Context, e *stream.Entry) {
	ctx.Out.Array(2)
	idAndFields(ctx, e)
}

// idAndFields replies with the two parts of an entry.
func idAndFields(ctx *call.Context, e *stream.Entry) {
	streamID(ctx, e.ID)
	ctx.Out.Array(2 * e.Len())
	e.Each(func(field, v value.Value) {
		ctx.Out.Bulk(field.Bytes(ctx.Digits[:]))
		ctx.Out.Bulk(v.Bytes(ctx.Digits[:]))
	})
}

// fewEntries is the number of entries up to which streamRange collects the entries before it replies.
const fewEntries = 128

// streamRange replies with up to count entries of a range, or all of them if count is 0. The reply must begin with the number of entries.
// If count is small, streamRange collects the entries before it writes them. Otherwise it is faster to count them in one pass and write
// them in another.
func streamRange(ctx *call.Context, s *stream.Stream, from, to stream.ID, count int64, reverse bool) {
	if count > 0 && count <= fewEntries {
		entries := make([]stream.Entry, 0, count)
		s.Range(from, to, reverse, func(e *stream.Entry) bool {
			entries = append(entries, *e)
			return len(entries) < cap(entries)
		})
		ctx.Out.Array(len(entries))
		for i := range entries {
			streamEntry(ctx, &entries[i])
		}
		return
	}
	n := s.Count(from, to, int(count))
	ctx.Out.Array(n)
	if n == 0 {
		return
	}
	s.Range(from, to, reverse, func(e *stream.Entry) bool {
		streamEntry(ctx, e)
		n--
		return n > 0
	})
}

// parseID parses an id, or replies with an error. The sequence number is 0 if it is omitted.
func parseID(ctx *call.Context, arg []byte) (stream.ID, bool) { return parseIDOr(ctx, arg, 0, nil) }

// parseIDOr is like parseID, but uses defaultSeq if the sequence number is omitted. See stream.ParseID for auto.
func parseIDOr(ctx *call.Context, arg []byte, defaultSeq uint64, auto *bool) (stream.ID, bool) {
	id, ok := stream.ParseID(arg, defaultSeq, auto)
	if !ok {
		ctx.Out.Error(errStreamID)
	}
	return id, ok
}

// parseBound parses the start of a range of ids, or its end if isEnd is set, or replies with an error. A bound is an id, "-" for the
// smallest id, "+" for the largest, or "(" followed by an id that is excluded from the range.
func parseBound(ctx *call.Context, arg []byte, isEnd bool) (id stream.ID, ok bool) {
	var defaultSeq uint64
	step, problem := stream.NextID, errStreamStart
	if isEnd {
		defaultSeq = ^uint64(0)
		step = stream.PrevID
		problem = errStreamEnd
	}
	if len(arg) < 2 || arg[0] != '(' {
		return parseLooseID(ctx, arg, defaultSeq)
	}
	id, ok = parseIDOr(ctx, arg[1:], defaultSeq, nil)
	if !ok {
		return id, false
	}
	id, ok = step(id)
	if !ok {
		ctx.Out.Error(problem)
	}
	return id, ok
}

// parseLooseID parses an id, "-" or "+".
func parseLooseID(ctx *call.Context, arg []byte, defaultSeq uint64) (id stream.ID, ok bool) {
	text, _, _ := bytes.Cut(arg, []byte{0})
	switch {
	case string(text) == "-":
		return stream.ID{}, true
	case string(text) == "+":
		return stream.MaxID(), true
	}
	return parseIDOr(ctx, arg, defaultSeq, nil)
}

// parseIDs parses ids, or replies with an error.
func parseIDs(ctx *call.Context, args [][]byte) ([]stream.ID, bool) {
	ids := make([]stream.ID, len(args))
	for i, arg := range args {
		var ok bool
		ids[i], ok = parseID(ctx, arg)
		if !ok {
			return nil, false
		}
	}
	return ids, true
}
