package suggestions

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The limits and the default of FT.SUGGET, as in Redis.
const (
	maxGetArgs          = 10
	maxPrefixBytes      = 199
	maxPrefixCharacters = 99
	maxResults          = math.MaxUint32
	defaultResults      = 5
)

func lenCommand(ctx *call.Context) {
	d, found, ok := datatype.Read[*dictionary](ctx, ctx.Args[1])
	if ok && found {
		ctx.Out.Int(int64(d.Len()))
	} else if ok {
		ctx.Out.Int(0)
	}
}

type getOptions struct {
	limit        int
	fuzzy        bool
	trims        bool
	withScores   bool
	withPayloads bool
}

func parseGet(ctx *call.Context) (o getOptions, problem string) {
	if len(ctx.Args) > maxGetArgs {
		return o, call.ErrArity(ctx.Name())
	}
	if len(ctx.Args[2]) > maxPrefixBytes {
		return o, errPrefixBytes
	}
	o.limit = defaultResults
	for args := ctx.Args[3:]; len(args) > 0 && problem == ""; args = args[1:] {
		switch option := args[0]; {
		case command.IsWord(option, "FUZZY"):
			o.fuzzy = true
		case command.IsWord(option, "TRIM"):
			o.trims = true
		case command.IsWord(option, "WITHSCORES"):
			o.withScores = true
		case command.IsWord(option, "WITHPAYLOADS"):
			o.withPayloads = true
		case command.IsWord(option, "OPTIMIZE"): // it has no effect in Redis either
		case !command.IsWord(option, "MAX"):
			problem = errGetOption(call.Quoted(option))
		case len(args) == 1:
			problem = errNoMax
		default:
			args = args[1:]
			o.limit, problem = parseMax(args[0])
		}
	}
	return o, problem
}

// parseMax parses the argument of MAX. A fraction is rounded down.
func parseMax(arg []byte) (limit int, problem string) {
	x, ok := number.ParseFloat(arg)
	switch {
	case !ok:
		return 0, errMaxType
	case x < 1 || x >= maxResults+1:
		return 0, errMaxRange
	}
	return int(min(x, math.MaxInt32)), ""
}

func getCommand(ctx *call.Context) {
	o, problem := parseGet(ctx)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	d, found, ok := datatype.Read[*dictionary](ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !found {
		ctx.Out.Array(0)
		return
	}
	p := newPrefix(ctx.Args[2], o.fuzzy)
	p.anyCase = ctx.State.Level >= call.LevelDefaults
	if len(p.folded) > maxPrefixCharacters {
		ctx.Out.Error(errPrefixCharacters)
		return
	}
	results := d.search(p, o.limit, ctx)
	if o.trims {
		results = trim(results)
	}
	o.answer(ctx, results)
}

// trim drops the results that have less than a tenth of the best score, if that is positive.
func trim(results []suggestion) []suggestion {
	for i, s := range results {
		if best := results[0].score; best > 0 && float64(s.score) < float64(best)/10 {
			return results[:i]
		}
	}
	return results
}

func (o getOptions) answer(ctx *call.Context, results []suggestion) {
	const framing = 48 // the most bytes that the protocol and a score add to a result
	size := 0
	for _, s := range results {
		size += framing + len(s.text)
		if o.withPayloads {
			size += len(s.payload)
		}
	}
	ctx.SpendBytes(size)
	ctx.KeepReply(int64(size))

	elements := len(results)
	if o.withScores {
		elements += len(results)
	}
	if o.withPayloads {
		elements += len(results)
	}
	ctx.Out.Array(elements)
	for _, s := range results {
		ctx.Out.Text(s.text)
		if o.withScores {
			ctx.Out.Decimal(number.AppendShortest(ctx.Digits[:0], float64(s.score)))
		}
		if o.withPayloads && len(s.payload) == 0 {
			ctx.Out.Null()
		} else if o.withPayloads {
			ctx.Out.Bulk(s.payload)
		}
	}
}
