package streams

import (
	"math"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// parseReader parses the arguments of XREAD or XREADGROUP and resolves the ids, or replies with an error.
func parseReader(ctx *call.Context, group bool) (q *streamReader, ok bool) {
	q, ok = parseReaderArgs(ctx, group)
	if !ok {
		return nil, false
	}
	ids := ctx.Args[len(ctx.Args)-len(q.keys):]
	for i := range q.keys {
		if !readAfter(ctx, q, i, ids[i]) {
			return nil, false
		}
		if q.after[i] != newEntries() {
			q.claiming = min(q.claiming, i)
		}
	}
	return q, true
}

// parseReaderArgs is like parseReader without the ids.
func parseReaderArgs(ctx *call.Context, group bool) (q *streamReader, ok bool) {
	q = &streamReader{block: -1, minIdle: -1}
	at := 1
	for ; at < len(ctx.Args); at++ {
		if command.IsWord(ctx.Args[at], "STREAMS") && at+1 < len(ctx.Args) {
			break
		}
		at, ok = parseReaderOption(ctx, q, at, group)
		if !ok {
			return nil, false
		}
	}
	words := ctx.Args[min(at+1, len(ctx.Args)):]
	switch {
	case len(words)%2 != 0 && group:
		ctx.Out.Error(ctx.Dialect().Streams.ErrReadGroupUnbalanced)
		return nil, false
	case len(words)%2 != 0:
		ctx.Out.Error(ctx.Dialect().Streams.ErrReadUnbalanced)
		return nil, false
	case len(words) == 0:
		ctx.Out.Error(call.ErrSyntax)
		return nil, false
	case group && q.group == nil:
		ctx.Out.Error(errReadNoGroup)
		return nil, false
	}
	q.keys = words[:len(words)/2]
	q.after = make([]stream.ID, len(words)/2)
	if q.minIdle >= 0 {
		q.claiming = len(q.keys)
		q.retry = blocked.NoRetry
	}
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
		q.group = ctx.Args[at+1]
		q.consumer = ctx.Args[at+2]
		return at + 2, true
	case command.IsWord(arg, "CLAIM") && more > 0 && ctx.HasRedis8():
		return at + 1, parseMinIdle(ctx, q, ctx.Args[at+1], group)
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

// parseMinIdle parses the argument of CLAIM, or replies with an error.
func parseMinIdle(ctx *call.Context, q *streamReader, arg []byte, group bool) (ok bool) {
	q.minIdle, ok = number.ParseInt(arg)
	switch {
	case !group:
		ctx.Out.Error(ctx.Dialect().Streams.ErrReadClaim)
	case !ok:
		ctx.Out.Error(errMinIdleInteger)
	case q.minIdle < 0:
		ctx.Out.Error(errMinIdleNegative)
	default:
		return true
	}
	return false
}

// parseMilliseconds parses a timeout, or replies with an error.
func parseMilliseconds(ctx *call.Context, arg []byte) (int64, bool) {
	n, ok := number.ParseInt(arg)
	switch {
	case !ok:
		ctx.Out.Error(errTimeoutInteger)
	case n < 0:
		ctx.Out.Error(call.ErrTimeoutNegative)
	case n > math.MaxInt64-ctx.Now && ctx.Dialect().Collections.TimeoutRange && ctx.Waiting.Ready == nil:
		ctx.Out.Error(call.ErrTimeoutRange)
	default:
		return n, true
	}
	return n, false
}

// readAfter resolves the id after which the reader's i-th stream is read. If the key has another type, or the group does
// not exist, it replies with an error.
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
	case "+":
		if q.group != nil {
			ctx.Out.Error(ctx.Dialect().Streams.ErrReadGroupNewest)
			return false
		}
		if ctx.HasRedis8() {
			q.newest = append(q.newest, i)
			return true
		}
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
