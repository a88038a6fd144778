package fsm

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/value/stream"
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

func xaddCommand(ctx *commandContext) {
	o, at, ok := ctx.parseAdd(true)
	if !ok {
		return
	}
	pairs := ctx.args[min(at+1, len(ctx.args)):] // they follow the id
	if len(pairs) < 2 || len(pairs)%2 != 0 {
		ctx.out.Error(errArity(ctx.name()))
		return
	}
	if o.given && !o.auto && o.id == (stream.ID{}) {
		ctx.out.Error(errAddZero)
		return
	}
	key := ctx.args[1]
	old, ok := ctx.stream(key)
	switch {
	case !ok:
		return
	case old == nil && o.existing:
		ctx.out.Null()
		return
	}
	ctx.addEntry(key, old, &o, pairs)
}

// addEntry executes XADD after its arguments are parsed. old is the stream at the key, nil if there is none.
func (ctx *commandContext) addEntry(key []byte, old *stream.Stream, o *addOptions, pairs [][]byte) {
	s := old
	if s == nil {
		s = stream.New(ctx.db.Memory())
	}
	if s.LastID == stream.MaxID() {
		ctx.out.Error(errAddExhausted)
		return
	}
	if o.trims {
		ctx.spendTrim(s, &o.trim)
	}
	id, ok := o.id, true
	switch {
	case !o.given:
		id, ok = s.NextID(ctx.now)
	case o.auto:
		id, ok = s.NextIDIn(o.id.MS)
	}
	err := stream.ErrTooLarge
	if ok {
		if old != nil {
			s = ctx.writableStream(key, s)
		}
		err = s.Add(ctx.db.Memory(), id, pairs, ctx.state.parameters.streamNode)
	}
	switch {
	case errors.Is(err, stream.ErrIDTooSmall):
		ctx.out.Error(errAddSmaller)
		return
	case err != nil:
		ctx.out.Error(errAddLarge)
		return
	}
	if old == nil {
		ctx.putStream(key, s)
	}
	ctx.touched(key)
	ctx.event(EventStream, "xadd", key)
	trimmed := o.trims && s.Trim(ctx.db.Memory(), o.trim) > 0
	if trimmed {
		ctx.event(EventStream, "xtrim", key)
	}
	ctx.sendAdded(key, s, pairs, trimmed)
	ctx.streamID(id)
}

func xtrimCommand(ctx *commandContext) {
	o, _, ok := ctx.parseAdd(false)
	if !ok {
		return
	}
	key := ctx.args[1]
	s, ok := ctx.stream(key)
	if !ok {
		return
	}
	if s == nil {
		ctx.out.Int(0)
		return
	}
	ctx.spendTrim(s, &o.trim)
	n := ctx.writableStream(key, s).Trim(ctx.db.Memory(), o.trim)
	if n > 0 {
		ctx.touched(key)
		ctx.changes += uint64(n) - 1
		ctx.event(EventStream, "xtrim", key)
	}
	ctx.out.Int(n)
}

// parseAdd parses the options of XADD up to the id, whose index it returns, or those of XTRIM. If they are invalid, it
// answers with an error.
func (ctx *commandContext) parseAdd(add bool) (o addOptions, at int, ok bool) {
	for at = 2; at < len(ctx.args); at++ {
		arg, more := ctx.args[at], at+1 < len(ctx.args)
		switch {
		case add && string(arg) == "*":
			return o, at, ctx.finishTrim(&o, add)
		case more && (command.IsWord(arg, "MAXLEN") || command.IsWord(arg, "MINID")):
			if at, ok = ctx.parseThreshold(&o, at); !ok {
				return o, at, false
			}
		case more && command.IsWord(arg, "LIMIT"):
			at++
			if o.trim.Limit, ok = ctx.integer(ctx.args[at]); !ok {
				return o, at, false
			}
			if o.trim.Limit < 0 {
				ctx.out.Error(errTrimLimit)
				return o, at, false
			}
			o.limited = true
		case add && command.IsWord(arg, "NOMKSTREAM"):
			o.existing = true
		case add:
			o.given = true
			if o.id, ok = ctx.parseIDOr(arg, 0, &o.auto); !ok {
				return o, at, false
			}
			return o, at, ctx.finishTrim(&o, add)
		default:
			ctx.out.Error(errSyntax)
			return o, at, false
		}
	}
	return o, at, ctx.finishTrim(&o, add)
}

// parseThreshold parses MAXLEN or MINID and its threshold. at is the index of the first argument; the result is that of the
// last.
func (ctx *commandContext) parseThreshold(o *addOptions, at int) (next int, ok bool) {
	if o.trims {
		ctx.out.Error(errTrimTwice)
		return at, false
	}
	o.trims, o.trim.ByID = true, command.IsWord(ctx.args[at], "MINID")
	at++
	if word := string(ctx.args[at]); at+1 < len(ctx.args) && (word == "~" || word == "=") {
		o.trim.Approx = word == "~"
		at++
	}
	if o.trim.ByID {
		o.trim.Min, ok = ctx.parseID(ctx.args[at])
		return at, ok
	}
	if o.trim.Max, ok = ctx.integer(ctx.args[at]); ok && o.trim.Max < 0 {
		ctx.out.Error(errTrimLength)
		return at, false
	}
	return at, ok
}

// finishTrim checks that the options fit together.
func (ctx *commandContext) finishTrim(o *addOptions, add bool) bool {
	switch {
	case o.trim.Limit != 0 && !o.trims:
		ctx.out.Error(errTrimLimitAlone)
	case !add && !o.trims:
		ctx.out.Error(errTrimNothing)
	case ctx.state.foreign && !o.trim.Approx: // a server replaces ~ by = and the exact threshold, but leaves LIMIT there
		o.trim.Limit = 0
		return true
	case o.limited && !o.trim.Approx:
		ctx.out.Error(errTrimLimitExact)
	default:
		if o.trim.Approx && !o.limited {
			o.trim.Limit = ctx.state.parameters.streamNode.TrimWork()
		}
		return true
	}
	return false
}
