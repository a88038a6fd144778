package fsm

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamReadCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "xread", Usage: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]", Group: "stream",
			Since: "5.0.0", Complexity: "O(log(N) + M) for M entries returned of N", Flags: command.ReadOnly | command.Blocking,
			Summary: "Return the entries of streams after given IDs, or wait for them", Keys: command.StreamKeys(1, command.RO|command.Access),
			Handler: handler(xreadCommand)},
		{Name: "xreadgroup", Group: "stream", Since: "5.0.0", Complexity: "O(log(N) + M) for M entries returned of N",
			Usage: "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...]",
			Flags: command.Write | command.Blocking, Keys: command.StreamKeys(4, command.RO|command.Access),
			Summary: "Return entries of streams to a consumer of a group: new ones, or those that are pending for it",
			Handler: handler(xreadgroupCommand), Replicate: replicator(byHandler)},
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

// newEntries is the id that ">" stands for.
func newEntries() stream.ID { return stream.MaxID() }

func xreadCommand(ctx *commandContext)      { ctx.readStreams(false) }
func xreadgroupCommand(ctx *commandContext) { ctx.readStreams(true) }

func (ctx *commandContext) readStreams(group bool) {
	if ctx.ready != nil {
		ctx.readReady()
		return
	}
	q, ok := ctx.parseReader(group)
	if !ok {
		return
	}
	ctx.spendReader(q)
	var all []streamResult
	for i := range q.keys {
		if a, ok := ctx.serve(q, i); ok {
			all = append(all, a)
		}
	}
	switch {
	case len(all) > 0:
		ctx.answerReader(q, all)
	case q.block < 0:
		ctx.out.NullArray()
	case group:
		ctx.block(wait{keys: q.keys, timeout: q.block, needsKey: true})
	case ctx.tail != nil:
		ctx.tail.reader = q
	default:
		ctx.out.NullArray()
	}
}

// readReady executes an XREADGROUP that has waited, for the one stream that has changed.
func (ctx *commandContext) readReady() {
	q, ok := ctx.parseReaderArgs(true)
	if !ok {
		return // cannot happen: the same arguments were valid before
	}
	i := slices.IndexFunc(q.keys, func(key []byte) bool { return bytes.Equal(key, ctx.ready) })
	ref, found := ctx.db.Find(ctx.ready)
	switch {
	case !found || ctx.hasExpired(ref) || ref.Type() != keyspace.TypeStream:
		ctx.out.Error(errStreamGone)
		ctx.served = true
		return
	case ctx.db.StreamAt(ref).Group(q.group) == nil:
		ctx.out.Error(errGroupGone)
		ctx.served = true
		return
	}
	q.after[i] = newEntries()
	ctx.spendServe(q, i, 0)
	if a, ok := ctx.serve(q, i); ok {
		ctx.answerReader(q, []streamResult{a})
		ctx.served = true
	}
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
func (ctx *commandContext) serve(q *streamReader, i int) (a streamResult, ok bool) {
	key, after := q.keys[i], q.after[i]
	ref, found := ctx.db.Find(key)
	if !found || ctx.hasExpired(ref) || ref.Type() != keyspace.TypeStream {
		return a, false
	}
	s := ctx.db.StreamAt(ref)
	if q.group == nil {
		from, _ := stream.NextID(after)
		return streamResult{key: key, stream: s, from: from}, s.HasAfter(after)
	}
	g := s.Group(q.group)
	switch {
	case g == nil:
		return a, false
	case after != newEntries():
		a.items = ctx.deliverAgain(q, key, s, after)
	case s.HasAfter(g.LastID):
		a.items = ctx.deliver(q, key, s, g.LastID)
	default:
		return a, false
	}
	a.key = key
	ctx.countChange()
	return a, true
}

// groupConsumer returns the reader's group of a stream, in a form that may be changed, and its consumer. It creates the consumer
// if it does not exist.
func (ctx *commandContext) groupConsumer(key []byte, s *stream.Stream, group, consumer []byte) (*stream.Group, *stream.Consumer) {
	g := s.WritableGroup(ctx.db.Memory(), group)
	c, created := g.EnsureConsumer(ctx.db.Memory(), consumer, ctx.now)
	if created {
		ctx.countChange()
		ctx.send("XGROUP", []byte("CREATECONSUMER"), key, group, consumer)
		ctx.event(EventStream, "xgroup-createconsumer", key)
	}
	return g, c
}

// deliver gives new entries, those behind an id, to the reader's consumer.
func (ctx *commandContext) deliver(q *streamReader, key []byte, s *stream.Stream, after stream.ID) (items []delivery) {
	s = ctx.writableStream(key, s)
	g, c := ctx.groupConsumer(key, s, q.group, q.consumer)
	from, _ := stream.NextID(after)
	s.Range(from, stream.MaxID(), false, func(e *stream.Entry) bool {
		s.Advance(g, e.ID)
		if !q.noack {
			p := stream.Pending{ID: e.ID, DeliveryTime: ctx.now, DeliveryCount: 1}
			g.Assign(ctx.db.Memory(), c, p)
			ctx.sendPending(key, q.group, q.consumer, p)
		}
		items = append(items, delivery{Entry: *e})
		return q.count == 0 || int64(len(items)) < q.count
	})
	ctx.sendGroupPosition(key, q.group, g)
	return items
}

// deliverAgain returns the entries behind an id that are pending for the reader's consumer.
func (ctx *commandContext) deliverAgain(q *streamReader, key []byte, s *stream.Stream, after stream.ID) (items []delivery) {
	s = ctx.writableStream(key, s)
	g, c := ctx.groupConsumer(key, s, q.group, q.consumer)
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
			p.DeliveryTime = ctx.now
			p.DeliveryCount++
			g.Assign(ctx.db.Memory(), c, p)
			ctx.sendPending(key, q.group, q.consumer, p)
		}
	}
	return items
}

// answerReader answers with the entries of all streams.
func (ctx *commandContext) answerReader(q *streamReader, all []streamResult) {
	if ctx.out.RESP3() {
		ctx.out.Map(len(all))
	} else {
		ctx.out.Array(len(all))
	}
	for _, a := range all {
		if !ctx.out.RESP3() {
			ctx.out.Array(2)
		}
		ctx.out.Bulk(a.key)
		if q.group == nil {
			ctx.streamRange(a.stream, a.from, stream.MaxID(), q.count, false)
			continue
		}
		ctx.out.Array(len(a.items))
		for i := range a.items {
			ctx.delivered(&a.items[i])
		}
	}
}

func (ctx *commandContext) delivered(d *delivery) {
	if !d.gone {
		ctx.streamEntry(&d.Entry)
		return
	}
	ctx.out.Array(2)
	ctx.streamID(d.ID)
	ctx.out.NullArray()
}

// parseReader parses the arguments of XREAD or XREADGROUP and resolves the ids, or answers with an error.
func (ctx *commandContext) parseReader(group bool) (q *streamReader, ok bool) {
	if q, ok = ctx.parseReaderArgs(group); !ok {
		return nil, false
	}
	ids := ctx.args[len(ctx.args)-len(q.keys):]
	for i := range q.keys {
		if !ctx.readAfter(q, i, ids[i]) {
			return nil, false
		}
	}
	return q, true
}

// parseReaderArgs is parseReader without the ids.
func (ctx *commandContext) parseReaderArgs(group bool) (q *streamReader, ok bool) {
	q = &streamReader{block: -1}
	at := 1
	for ; at < len(ctx.args); at++ {
		if command.IsWord(ctx.args[at], "STREAMS") && at+1 < len(ctx.args) {
			break
		}
		if at, ok = ctx.parseReaderOption(q, at, group); !ok {
			return nil, false
		}
	}
	words := ctx.args[min(at+1, len(ctx.args)):]
	switch {
	case len(words)%2 != 0:
		ctx.out.Error(errReadUnbalanced)
		return nil, false
	case len(words) == 0:
		ctx.out.Error(errSyntax)
		return nil, false
	case group && q.group == nil:
		ctx.out.Error(errReadNoGroup)
		return nil, false
	}
	q.keys, q.after = words[:len(words)/2], make([]stream.ID, len(words)/2)
	return q, true
}

// parseReaderOption parses the option at an index and returns the index of its last argument.
func (ctx *commandContext) parseReaderOption(q *streamReader, at int, group bool) (last int, ok bool) {
	arg, more := ctx.args[at], len(ctx.args)-at-1
	switch {
	case command.IsWord(arg, "BLOCK") && more > 0:
		if ctx.scripted {
			ctx.out.Error(errScriptBlock(ctx.args[0]))
			return at, false
		}
		at++
		q.block, ok = ctx.milliseconds(ctx.args[at])
		return at, ok
	case command.IsWord(arg, "COUNT") && more > 0:
		at++
		q.count, ok = ctx.integer(ctx.args[at])
		q.count = max(q.count, 0)
		return at, ok
	case command.IsWord(arg, "GROUP") && more > 1:
		if !group {
			ctx.out.Error(errReadOption("GROUP"))
			return at, false
		}
		q.group, q.consumer = ctx.args[at+1], ctx.args[at+2]
		return at + 2, true
	case command.IsWord(arg, "NOACK"):
		if !group {
			ctx.out.Error(errReadOption("NOACK"))
			return at, false
		}
		q.noack = true
		return at, true
	}
	ctx.out.Error(errSyntax)
	return at, false
}

// milliseconds parses a timeout, or answers with an error.
func (ctx *commandContext) milliseconds(arg []byte) (int64, bool) {
	n, ok := number.ParseInt(arg)
	switch {
	case !ok:
		ctx.out.Error(errTimeoutInteger)
	case n < 0:
		ctx.out.Error(errTimeoutNegative)
	}
	return n, ok && n >= 0
}

// readAfter resolves the id behind which the reader's i-th stream is read. If the key has another type, or the group does
// not exist, it answers with an error.
func (ctx *commandContext) readAfter(q *streamReader, i int, arg []byte) (ok bool) {
	s, ok := ctx.sourceStream(q.keys[i])
	if !ok {
		return false
	}
	if q.group != nil && (s == nil || s.Group(q.group) == nil) {
		ctx.out.Error(errNoGroupToRead(q.keys[i], q.group))
		return false
	}
	switch string(arg) {
	case "$":
		if q.group != nil {
			ctx.out.Error(errReadLast)
			return false
		}
		if s != nil {
			q.after[i] = s.LastID
		}
		return true
	case ">":
		if q.group == nil {
			ctx.out.Error(errReadNew)
			return false
		}
		q.after[i] = newEntries()
		return true
	}
	q.after[i], ok = ctx.parseID(arg)
	return ok
}
