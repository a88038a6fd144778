package streams

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// addOptions holds the options of XADD, which include those of XTRIM.
type addOptions struct {
	id       stream.ID
	given    bool // an ID other than "*" was given
	auto     bool // the ID has the form "ms-*", so its sequence number is generated
	existing bool // NOMKSTREAM: do not create the stream
	trims    bool
	trim     stream.TrimOptions
	limited  bool // LIMIT was given
	policy   refPolicy
	message  message
}

func xaddCommand(ctx *call.Context) {
	o, at, ok := parseAdd(ctx, true)
	if !ok {
		return
	}
	pairs := ctx.Args[min(at+1, len(ctx.Args)):] // the fields and values follow the ID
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
	if o.message.producer != "" {
		if o.message.name == "" {
			o.message.name = idempotence.NameOf(pairs)
		}
		if old != nil && answerDuplicate(ctx, old, &o) {
			return
		}
	}
	addEntry(ctx, key, old, &o, pairs)
}

// addEntry executes XADD after its arguments are parsed. old is the stream at the key, nil if there is none.
func addEntry(ctx *call.Context, key []byte, old *stream.Stream, o *addOptions, pairs [][]byte) {
	s := old
	if s == nil {
		s = newStream(ctx)
	}
	if s.LastID == stream.MaxID() {
		ctx.Out.Error(errAddExhausted)
		return
	}
	var t trim
	if o.trims {
		t = planTrim(ctx, s, o)
	}
	id, ok := o.nextID(s, ctx.Now)
	if !ok {
		ctx.Out.Error(ctx.Dialect().Streams.ErrSequenceUsedUp)
		return
	}
	if old != nil {
		s = writableStream(ctx, key, s)
	}
	err := s.Add(ctx.DB.Memory(), id, pairs, ctx.Parameters.StreamNode)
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
	finishAdd(ctx, s, o, &t, pairs, old == nil)
	streamID(ctx, id)
}

// nextID returns the ID of the new entry. ok is false if the sequence numbers are exhausted.
func (o *addOptions) nextID(s *stream.Stream, now int64) (id stream.ID, ok bool) {
	switch {
	case !o.given:
		return s.NextID(now)
	case o.auto:
		return s.NextIDIn(o.id.MS)
	}
	return o.id, true
}

// finishAdd records the new entry's message if it comes from an idempotent producer, trims the stream, and sends the changes to the Redis
// replicas. They get a single XADD if that can express all of the changes.
func finishAdd(ctx *call.Context, s *stream.Stream, o *addOptions, t *trim, pairs [][]byte, created bool) {
	key := ctx.Args[1]
	hasNewRetention := created && !s.Producers.IsZero()
	sendInSteps := o.policy.looksAtGroups() || o.message.producer != "" || hasNewRetention
	if sendInSteps {
		sendAdded(ctx, key, s, pairs, false)
		if created {
			sendRetention(ctx, key, s.Producers.Retention())
		}
	}
	if o.message.producer != "" {
		o.message.remember(ctx, s, s.LastID)
	}
	trimmed := o.trims && t.run(ctx, s) > 0
	if trimmed {
		ctx.Event(call.EventStream, "xtrim", key)
	}
	if !sendInSteps {
		sendAdded(ctx, key, s, pairs, trimmed)
	} else if trimmed {
		sendTrim(ctx, s, t.removed)
	}
}

// parseAdd parses the options of XADD if isXadd is set, and those of XTRIM otherwise. For XADD it stops at the ID, and returns the ID's
// index in ctx.Args. If the options are invalid, it replies with an error.
func parseAdd(ctx *call.Context, isXadd bool) (o addOptions, at int, ok bool) {
	for at, ok = 2, true; ok && at < len(ctx.Args); at++ {
		switch arg, rest := ctx.Args[at], ctx.Args[at+1:]; {
		case isXadd && string(arg) == "*":
			return o, at, checkTrimOptions(ctx, &o, isXadd)
		case len(rest) > 0 && (command.IsWord(arg, "MAXLEN") || command.IsWord(arg, "MINID")):
			at, ok = parseThreshold(ctx, &o, at)
		case len(rest) > 0 && command.IsWord(arg, "LIMIT"):
			at++
			ok = parseLimit(ctx, &o, rest[0])
		case ctx.HasRedis8() && o.policy.parse(arg):
		case !isXadd:
			ctx.Out.Error(call.ErrSyntax)
			return o, at, false
		case command.IsWord(arg, "NOMKSTREAM"):
			o.existing = true
		case ctx.HasRedis8() && len(rest) > 0 && command.IsWord(arg, "IDMPAUTO"):
			at++
			ok = o.message.parse(ctx, "IDMPAUTO", rest[:1])
		case ctx.HasRedis8() && len(rest) > 1 && command.IsWord(arg, "IDMP"):
			at += 2
			ok = o.message.parse(ctx, "IDMP", rest[:2])
		default:
			ok = parseGivenID(ctx, &o, arg) && checkTrimOptions(ctx, &o, isXadd)
			return o, at, ok
		}
	}
	ok = ok && checkTrimOptions(ctx, &o, isXadd)
	return o, at, ok
}

// parseGivenID parses an id of XADD other than "*".
func parseGivenID(ctx *call.Context, o *addOptions, arg []byte) (ok bool) {
	o.given = true
	o.id, ok = parseIDOr(ctx, arg, 0, &o.auto)
	if ok && o.message.producer != "" && !ctx.State.Foreign {
		ctx.Out.Error(errProducerID)
		return false
	}
	return ok
}

// parseLimit parses the argument of LIMIT.
func parseLimit(ctx *call.Context, o *addOptions, arg []byte) (ok bool) {
	o.limited = true
	o.trim.Limit, ok = ctx.Integer(arg)
	if ok && o.trim.Limit < 0 {
		ctx.Out.Error(errTrimLimit)
		return false
	}
	return ok
}

// parseThreshold parses MAXLEN or MINID, which is at ctx.Args[pos], and its threshold. It returns the index of the last argument that it
// used.
func parseThreshold(ctx *call.Context, o *addOptions, pos int) (lastPos int, ok bool) {
	if o.trims {
		ctx.Out.Error(errTrimTwice)
		return pos, false
	}
	o.trims = true
	o.trim.ByID = command.IsWord(ctx.Args[pos], "MINID")
	pos++
	word := bigcopy.String(ctx.Args[pos])
	if pos+1 < len(ctx.Args) && (word == "~" || word == "=") {
		o.trim.Approx = word == "~"
		pos++
	}
	if o.trim.ByID {
		o.trim.Min, ok = parseID(ctx, ctx.Args[pos])
		return pos, ok
	}
	o.trim.Max, ok = ctx.Integer(ctx.Args[pos])
	if ok && o.trim.Max < 0 {
		ctx.Out.Error(errTrimLength)
		return pos, false
	}
	return pos, ok
}

// checkTrimOptions checks that the trimming options are compatible, or replies with an error. It also fills in the default LIMIT.
func checkTrimOptions(ctx *call.Context, o *addOptions, isXadd bool) bool {
	switch {
	case o.trim.Limit != 0 && !o.trims:
		ctx.Out.Error(errTrimLimitAlone)
	case !isXadd && !o.trims:
		ctx.Out.Error(errTrimNothing)
	case ctx.State.Foreign && !o.trim.Approx: // ignore LIMIT: the other server keeps it when it rewrites ~ as an exact trim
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
