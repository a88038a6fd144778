package streams

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamReadCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "xread", Usage: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]", Group: "stream",
			Since: "5.0.0", Complexity: "O(log(N) + M) for M entries returned of N", Flags: command.ReadOnly | command.Blocking,
			Summary: "Return the entries of streams after given IDs, or wait for them",
			Keys:    command.StreamKeys(1, command.RO|command.Access),
			Handler: call.Handler(xreadCommand)},
		{Name: "xreadgroup", Group: "stream", Since: "5.0.0", Complexity: "O(log(N) + M) for M entries returned of N",
			Usage: "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...]",
			Flags: command.Write | command.Blocking, Keys: command.StreamKeys(4, command.RO|command.Access),
			Summary: "Return entries of streams to a consumer of a group: new ones, or those that are pending for it",
			Handler: call.Handler(xreadgroupCommand), Replicate: call.Replicator(call.ByHandler)},
	}
}

// streamReader are the arguments of XREAD or XREADGROUP.
type streamReader struct {
	keys            [][]byte
	after           []stream.ID // of each key; newEntries for entries that the group has not read
	group, consumer []byte      // nil for XREAD
	noack           bool
	count           int64 // of each stream; 0 for all
	block           int64 // how long to wait for entries, in ms; 0 means no limit, -1 does not wait
}

// Keys implements call.Reader.
func (q *streamReader) Keys() [][]byte { return q.keys }

// Timeout implements call.Reader.
func (q *streamReader) Timeout() int64 { return q.block }

// Serve answers with the new entries of the i-th stream, and reports whether there are any.
func (q *streamReader) Serve(ctx *call.Context, i int) bool {
	spendServe(ctx, q, i, 0)
	a, ok := serve(ctx, q, i)
	if ok {
		answerReader(ctx, q, []streamResult{a})
	}
	return ok
}

// Resume returns the arguments with the IDs that "$" stood for.
func (q *streamReader) Resume(args [][]byte) [][]byte {
	args = slices.Clone(args)
	for i, id := range q.after {
		args[len(args)-len(q.after)+i] = stream.AppendID(nil, id)
	}
	return args
}

// newEntries is the id that ">" stands for.
func newEntries() stream.ID { return stream.MaxID() }

func xreadCommand(ctx *call.Context)      { readStreams(ctx, false) }
func xreadgroupCommand(ctx *call.Context) { readStreams(ctx, true) }

func readStreams(ctx *call.Context, group bool) {
	if ctx.Waiting.Ready != nil {
		readReady(ctx)
		return
	}
	q, ok := parseReader(ctx, group)
	if !ok {
		return
	}
	spendReader(ctx, q)
	var all []streamResult
	for i := range q.keys {
		if a, ok := serve(ctx, q, i); ok {
			all = append(all, a)
		}
	}
	switch {
	case len(all) > 0:
		answerReader(ctx, q, all)
	case q.block < 0:
		ctx.Out.NullArray()
	case group:
		ctx.Block(call.Wait{Keys: q.keys, Timeout: q.block, NeedsKey: true})
	case !ctx.Host.Follow(q):
		ctx.Out.NullArray()
	}
}

// readReady executes an XREADGROUP that has waited, for the one stream that has changed.
func readReady(ctx *call.Context) {
	q, ok := parseReaderArgs(ctx, true)
	if !ok {
		return // cannot happen: the same arguments were valid before
	}
	i := slices.IndexFunc(q.keys, func(key []byte) bool { return bytes.Equal(key, ctx.Waiting.Ready) })
	ref, found := ctx.DB.Find(ctx.Waiting.Ready)
	switch {
	case !found || ctx.HasExpired(ref) || ref.Type() != keyspace.TypeStream:
		ctx.Out.Error(errStreamGone)
		ctx.Waiting.Served = true
		return
	case ctx.DB.StreamAt(ref).Group(q.group) == nil:
		ctx.Out.Error(errGroupGone)
		ctx.Waiting.Served = true
		return
	}
	q.after[i] = newEntries()
	ctx.Waiting.Served = q.Serve(ctx, i)
}

// streamResult holds the entries of one stream for a reader.
type streamResult struct {
	key    []byte
	stream *stream.Stream
	from   stream.ID
	items  []delivery // with a group
}

// delivery is an entry that a consumer gets. The entry may have been deleted since it was delivered first.
type delivery struct {
	stream.Entry
	gone bool
}

// serve reads the i-th stream of the reader. With a group, the entries are pending for the consumer from then on, and the
// next call reads those behind them. If ok is false, there are none, and nothing has changed.
//
// It also serves commands that wait: they are ready as soon as ok is true, and answerReader answers them.
func serve(ctx *call.Context, q *streamReader, i int) (a streamResult, ok bool) {
	key, after := q.keys[i], q.after[i]
	ref, found := ctx.DB.Find(key)
	if !found || ctx.HasExpired(ref) || ref.Type() != keyspace.TypeStream {
		return a, false
	}
	s := ctx.DB.StreamAt(ref)
	if q.group == nil {
		from, _ := stream.NextID(after)
		return streamResult{key: key, stream: s, from: from}, s.HasAfter(after)
	}
	g := s.Group(q.group)
	switch {
	case g == nil:
		return a, false
	case after != newEntries():
		a.items = deliverAgain(ctx, q, key, s, after)
	case s.HasAfter(g.LastID):
		a.items = deliver(ctx, q, key, s, g.LastID)
	default:
		return a, false
	}
	a.key = key
	countChange(ctx)
	if ctx.Result.Effects.Wanted {
		q.stateEffect(ctx, i)
	}
	return a, true
}

// stateEffect states XREADGROUP for the i-th stream alone. The ID newEntries has the same meaning as ">".
func (q *streamReader) stateEffect(ctx *call.Context, i int) {
	args := [][]byte{[]byte("GROUP"), q.group, q.consumer, []byte("COUNT"), call.Decimal(q.count)}
	if q.noack {
		args = append(args, []byte("NOACK"))
	}
	ctx.Effect("XREADGROUP", append(args, []byte("STREAMS"), q.keys[i], stream.AppendID(nil, q.after[i]))...)
}

// groupConsumer returns the reader's group of a stream, in a form that may be changed, and its consumer. It creates the consumer
// if it does not exist.
func groupConsumer(ctx *call.Context, key []byte, s *stream.Stream, group, consumer []byte) (*stream.Group, *stream.Consumer) {
	g := s.WritableGroup(ctx.DB.Memory(), group)
	c, created := g.EnsureConsumer(ctx.DB.Memory(), consumer, ctx.Now)
	if created {
		countChange(ctx)
		ctx.Send("XGROUP", []byte("CREATECONSUMER"), key, group, consumer)
		ctx.Event(call.EventStream, "xgroup-createconsumer", key)
	}
	return g, c
}

// deliver gives new entries, those behind an id, to the reader's consumer.
func deliver(ctx *call.Context, q *streamReader, key []byte, s *stream.Stream, after stream.ID) (items []delivery) {
	s = writableStream(ctx, key, s)
	g, c := groupConsumer(ctx, key, s, q.group, q.consumer)
	from, _ := stream.NextID(after)
	s.Range(from, stream.MaxID(), false, func(e *stream.Entry) bool {
		s.Advance(g, e.ID)
		if !q.noack {
			p := stream.Pending{ID: e.ID, DeliveryTime: ctx.Now, DeliveryCount: 1}
			g.Assign(ctx.DB.Memory(), c, p)
			sendPending(ctx, key, q.group, q.consumer, p)
		}
		items = append(items, delivery{Entry: *e})
		return q.count == 0 || int64(len(items)) < q.count
	})
	sendGroupPosition(ctx, key, q.group, g)
	return items
}

// deliverAgain returns the entries behind an id that are pending for the reader's consumer.
func deliverAgain(ctx *call.Context, q *streamReader, key []byte, s *stream.Stream, after stream.ID) (items []delivery) {
	s = writableStream(ctx, key, s)
	g, c := groupConsumer(ctx, key, s, q.group, q.consumer)
	from, _ := stream.NextID(after)
	var pending []stream.Pending
	g.EachPending(c, from, func(p stream.Pending) bool {
		pending = append(pending, p)
		return q.count == 0 || int64(len(pending)) < q.count
	})
	for _, p := range pending {
		e, there := s.Entry(p.ID)
		e.ID = p.ID
		items = append(items, delivery{e, !there})
		if there {
			p.DeliveryTime = ctx.Now
			p.DeliveryCount++
			g.Assign(ctx.DB.Memory(), c, p)
			sendPending(ctx, key, q.group, q.consumer, p)
		}
	}
	return items
}

// answerReader answers with the entries of all streams.
func answerReader(ctx *call.Context, q *streamReader, all []streamResult) {
	if ctx.Out.RESP3() {
		ctx.Out.Map(len(all))
	} else {
		ctx.Out.Array(len(all))
	}
	for _, a := range all {
		if !ctx.Out.RESP3() {
			ctx.Out.Array(2)
		}
		ctx.Out.Bulk(a.key)
		if q.group == nil {
			streamRange(ctx, a.stream, a.from, stream.MaxID(), q.count, false)
			continue
		}
		ctx.Out.Array(len(a.items))
		for i := range a.items {
			delivered(ctx, &a.items[i])
		}
	}
}

func delivered(ctx *call.Context, d *delivery) {
	if !d.gone {
		streamEntry(ctx, &d.Entry)
		return
	}
	ctx.Out.Array(2)
	streamID(ctx, d.ID)
	ctx.Out.NullArray()
}

// parseReader parses the arguments of XREAD or XREADGROUP and resolves the ids, or answers with an error.
func parseReader(ctx *call.Context, group bool) (q *streamReader, ok bool) {
	if q, ok = parseReaderArgs(ctx, group); !ok {
		return nil, false
	}
	ids := ctx.Args[len(ctx.Args)-len(q.keys):]
	for i := range q.keys {
		if !readAfter(ctx, q, i, ids[i]) {
			return nil, false
		}
	}
	return q, true
}

// parseReaderArgs is parseReader without the ids.
func parseReaderArgs(ctx *call.Context, group bool) (q *streamReader, ok bool) {
	q = &streamReader{block: -1}
	at := 1
	for ; at < len(ctx.Args); at++ {
		if command.IsWord(ctx.Args[at], "STREAMS") && at+1 < len(ctx.Args) {
			break
		}
		if at, ok = parseReaderOption(ctx, q, at, group); !ok {
			return nil, false
		}
	}
	words := ctx.Args[min(at+1, len(ctx.Args)):]
	switch {
	case len(words)%2 != 0:
		ctx.Out.Error(errReadUnbalanced)
		return nil, false
	case len(words) == 0:
		ctx.Out.Error(call.ErrSyntax)
		return nil, false
	case group && q.group == nil:
		ctx.Out.Error(errReadNoGroup)
		return nil, false
	}
	q.keys, q.after = words[:len(words)/2], make([]stream.ID, len(words)/2)
	return q, true
}

// parseReaderOption parses the option at an index and returns the index of its last argument.
func parseReaderOption(ctx *call.Context, q *streamReader, at int, group bool) (last int, ok bool) {
	arg, more := ctx.Args[at], len(ctx.Args)-at-1
	switch {
	case command.IsWord(arg, "BLOCK") && more > 0:
		if ctx.Scripted && !ctx.Dialect().Scripts.CallsBlocking {
			ctx.Out.Error(errScriptBlock(ctx.Args[0]))
			return at, false
		}
		at++
		q.block, ok = parseMilliseconds(ctx, ctx.Args[at])
		return at, ok
	case command.IsWord(arg, "COUNT") && more > 0:
		at++
		q.count, ok = ctx.Integer(ctx.Args[at])
		q.count = max(q.count, 0)
		return at, ok
	case command.IsWord(arg, "GROUP") && more > 1:
		if !group {
			ctx.Out.Error(errReadOption("GROUP"))
			return at, false
		}
		q.group, q.consumer = ctx.Args[at+1], ctx.Args[at+2]
		return at + 2, true
	case command.IsWord(arg, "NOACK"):
		if !group {
			ctx.Out.Error(errReadOption("NOACK"))
			return at, false
		}
		q.noack = true
		return at, true
	}
	ctx.Out.Error(call.ErrSyntax)
	return at, false
}

// parseMilliseconds parses a timeout, or answers with an error.
func parseMilliseconds(ctx *call.Context, arg []byte) (int64, bool) {
	n, ok := number.ParseInt(arg)
	switch {
	case !ok:
		ctx.Out.Error(errTimeoutInteger)
	case n < 0:
		ctx.Out.Error(call.ErrTimeoutNegative)
	}
	return n, ok && n >= 0
}

// readAfter resolves the id behind which the reader's i-th stream is read. If the key has another type, or the group does
// not exist, it answers with an error.
func readAfter(ctx *call.Context, q *streamReader, i int, arg []byte) (ok bool) {
	s, ok := sourceStream(ctx, q.keys[i])
	if !ok {
		return false
	}
	if q.group != nil && (s == nil || s.Group(q.group) == nil) {
		ctx.Out.Error(errNoGroupToRead(q.keys[i], q.group))
		return false
	}
	switch string(arg) {
	case "$":
		if q.group != nil {
			ctx.Out.Error(errReadLast)
			return false
		}
		if s != nil {
			q.after[i] = s.LastID
		}
		return true
	case ">":
		if q.group == nil {
			ctx.Out.Error(errReadNew)
			return false
		}
		q.after[i] = newEntries()
		return true
	}
	q.after[i], ok = parseID(ctx, arg)
	return ok
}
