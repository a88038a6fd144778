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
func parseReader(ctx *call.Context, withGroup bool) (q *streamReader, ok bool) {
	q, ok = parseReaderArgs(ctx, withGroup)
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

// parseReaderArgs is like parseReader, but does not resolve the ids.
func parseReaderArgs(ctx *call.Context, withGroup bool) (q *streamReader, ok bool) {
	q = &streamReader{block: -1, minIdle: -1}
	at := 1
	for ; at < len(ctx.Args); at++ {
		if command.IsWord(ctx.Args[at], "STREAMS") && at+1 < len(ctx.Args) {
			break
		}
		at, ok = parseReaderOption(ctx, q, at, withGroup)
		if !ok {
			return nil, false
		}
	}
	words := ctx.Args[min(at+1, len(ctx.Args)):]
	switch {
	case len(words)%2 != 0 && withGroup:
		ctx.Out.Error(ctx.Dialect().Streams.ErrReadGroupUnbalanced)
		return nil, false
	case len(words)%2 != 0:
		ctx.Out.Error(ctx.Dialect().Streams.ErrReadUnbalanced)
		return nil, false
	case len(words) == 0:
		ctx.Out.Error(call.ErrSyntax)
		return nil, false
	case withGroup && q.group == nil:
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

// parseReaderOption parses the option at ctx.Args[pos], and returns the index of the option's last argument.
func parseReaderOption(ctx *call.Context, q *streamReader, pos int, withGroup bool) (lastPos int, ok bool) {
	arg := ctx.Args[pos]
	remaining := len(ctx.Args) - pos - 1
	switch {
	case command.IsWord(arg, "BLOCK") && remaining > 0:
		if ctx.Scripted && !ctx.Dialect().Scripts.CallsBlocking {
			ctx.Out.Error(errScriptBlock(ctx.Args[0]))
			return pos, false
		}
		pos++
		q.block, ok = parseMilliseconds(ctx, ctx.Args[pos])
		return pos, ok
	case command.IsWord(arg, "COUNT") && remaining > 0:
		pos++
		q.count, ok = ctx.Integer(ctx.Args[pos])
		q.count = max(q.count, 0)
		return pos, ok
	case command.IsWord(arg, "GROUP") && remaining > 1:
		if !withGroup {
			ctx.Out.Error(errReadOption("GROUP"))
			return pos, false
		}
		q.group = ctx.Args[pos+1]
		q.consumer = ctx.Args[pos+2]
		return pos + 2, true
	case command.IsWord(arg, "CLAIM") && remaining > 0 && ctx.HasRedis8():
		return pos + 1, parseMinIdle(ctx, q, ctx.Args[pos+1], withGroup)
	case command.IsWord(arg, "NOACK"):
		if !withGroup {
			ctx.Out.Error(errReadOption("NOACK"))
			return pos, false
		}
		q.noack = true
		return pos, true
	}
	ctx.Out.Error(call.ErrSyntax)
	return pos, false
}

// parseMinIdle parses the argument of CLAIM, or replies with an error.
func parseMinIdle(ctx *call.Context, q *streamReader, arg []byte, withGroup bool) (ok bool) {
	q.minIdle, ok = number.ParseInt(arg)
	switch {
	case !withGroup:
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
