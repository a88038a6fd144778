package streams

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// addOptions are the options of XADD, which include those of XTRIM.
type addOptions struct {
	id       stream.ID
	given    bool // the id is not "*"
	auto     bool // the second number of the id is "*"
	existing bool // NOMKSTREAM: do not create the stream
	trims    bool
	trim     stream.TrimOptions
	limited  bool // LIMIT was given
}

func xaddCommand(ctx *call.Context) {
	o, at, ok := parseAdd(ctx, true)
	if !ok {
		return
	}
	pairs := ctx.Args[min(at+1, len(ctx.Args)):] // they follow the id
	if len(pairs) < 2 || len(pairs)%2 != 0 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	if o.given && !o.auto && o.id == (stream.ID{}) {
		ctx.Out.Error(errAddZero)
		return
	}
	key := ctx.Args[1]
	old, ok := lookupStream(ctx, key)
	switch {
	case !ok:
		return
	case old == nil && o.existing:
		ctx.Out.Null()
		return
	}
	addEntry(ctx, key, old, &o, pairs)
}

// addEntry executes XADD after its arguments are parsed. old is the stream at the key, nil if there is none.
func addEntry(ctx *call.Context, key []byte, old *stream.Stream, o *addOptions, pairs [][]byte) {
	s := old
	if s == nil {
		s = stream.New(ctx.DB.Memory())
	}
	if s.LastID == stream.MaxID() {
		ctx.Out.Error(errAddExhausted)
		return
	}
	if o.trims {
		spendTrim(ctx, s, &o.trim)
	}
	id, ok := o.id, true
	switch {
	case !o.given:
		id, ok = s.NextID(ctx.Now)
	case o.auto:
		id, ok = s.NextIDIn(o.id.MS)
	}
	err := stream.ErrTooLarge
	if ok {
		if old != nil {
			s = writableStream(ctx, key, s)
		}
		err = s.Add(ctx.DB.Memory(), id, pairs, ctx.Parameters.StreamNode)
	}
	switch {
	case errors.Is(err, stream.ErrIDTooSmall):
		ctx.Out.Error(errAddSmaller)
		return
	case err != nil:
		ctx.Out.Error(errAddLarge)
		return
	}
	if old == nil {
		putStream(ctx, key, s)
	}
	ctx.Touched(key)
	ctx.Event(call.EventStream, "xadd", key)
	trimmed := o.trims && s.Trim(ctx.DB.Memory(), o.trim) > 0
	if trimmed {
		ctx.Event(call.EventStream, "xtrim", key)
	}
	sendAdded(ctx, key, s, pairs, trimmed)
	streamID(ctx, id)
}

func xtrimCommand(ctx *call.Context) {
	o, _, ok := parseAdd(ctx, false)
	if !ok {
		return
	}
	key := ctx.Args[1]
	s, ok := lookupStream(ctx, key)
	if !ok {
		return
	}
	if s == nil {
		ctx.Out.Int(0)
		return
	}
	spendTrim(ctx, s, &o.trim)
	n := writableStream(ctx, key, s).Trim(ctx.DB.Memory(), o.trim)
	if n > 0 {
		ctx.Touched(key)
		ctx.Result.Changes += uint64(n) - 1
		ctx.Event(call.EventStream, "xtrim", key)
	}
	ctx.Out.Int(n)
}

// parseAdd parses the options of XADD up to the id, whose index it returns, or those of XTRIM. If they are invalid, it
// answers with an error.
func parseAdd(ctx *call.Context, add bool) (o addOptions, at int, ok bool) {
	for at = 2; at < len(ctx.Args); at++ {
		arg, more := ctx.Args[at], at+1 < len(ctx.Args)
		switch {
		case add && string(arg) == "*":
			return o, at, finishTrim(ctx, &o, add)
		case more && (command.IsWord(arg, "MAXLEN") || command.IsWord(arg, "MINID")):
			if at, ok = parseThreshold(ctx, &o, at); !ok {
				return o, at, false
			}
		case more && command.IsWord(arg, "LIMIT"):
			at++
			if o.trim.Limit, ok = ctx.Integer(ctx.Args[at]); !ok {
				return o, at, false
			}
			if o.trim.Limit < 0 {
				ctx.Out.Error(errTrimLimit)
				return o, at, false
			}
			o.limited = true
		case add && command.IsWord(arg, "NOMKSTREAM"):
			o.existing = true
		case add:
			o.given = true
			if o.id, ok = parseIDOr(ctx, arg, 0, &o.auto); !ok {
				return o, at, false
			}
			return o, at, finishTrim(ctx, &o, add)
		default:
			ctx.Out.Error(call.ErrSyntax)
			return o, at, false
		}
	}
	return o, at, finishTrim(ctx, &o, add)
}

// parseThreshold parses MAXLEN or MINID and its threshold. at is the index of the first argument; the result is that of the
// last.
func parseThreshold(ctx *call.Context, o *addOptions, at int) (next int, ok bool) {
	if o.trims {
		ctx.Out.Error(errTrimTwice)
		return at, false
	}
	o.trims, o.trim.ByID = true, command.IsWord(ctx.Args[at], "MINID")
	at++
	if word := bigcopy.String(ctx.Args[at]); at+1 < len(ctx.Args) && (word == "~" || word == "=") {
		o.trim.Approx = word == "~"
		at++
	}
	if o.trim.ByID {
		o.trim.Min, ok = parseID(ctx, ctx.Args[at])
		return at, ok
	}
	if o.trim.Max, ok = ctx.Integer(ctx.Args[at]); ok && o.trim.Max < 0 {
		ctx.Out.Error(errTrimLength)
		return at, false
	}
	return at, ok
}

// finishTrim checks that the options fit together.
func finishTrim(ctx *call.Context, o *addOptions, add bool) bool {
	switch {
	case o.trim.Limit != 0 && !o.trims:
		ctx.Out.Error(errTrimLimitAlone)
	case !add && !o.trims:
		ctx.Out.Error(errTrimNothing)
	case ctx.State.Foreign && !o.trim.Approx: // a server replaces ~ by = and the exact threshold, but leaves LIMIT there
		o.trim.Limit = 0
		return true
	case o.limited && !o.trim.Approx:
		ctx.Out.Error(errTrimLimitExact)
	default:
		if o.trim.Approx && !o.limited {
			o.trim.Limit = ctx.Parameters.StreamNode.TrimWork()
		}
		return true
	}
	return false
}
