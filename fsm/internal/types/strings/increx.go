package strings

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

func increxCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "increx", Group: "string", Since: "8.8.0", Level: call.LevelRedis8, Complexity: "O(1)",
			Usage: "key [NX | XX] increment=[BYFLOAT float:double | BYINT integer:integer] [LBOUND lowerbound:double]" +
				" [UBOUND upperbound:double] [SATURATE] [" + timeUsage + " | PERSIST] [ENX]",
			Summary: "Add to a number within bounds, and set its expiration time; return the number and what was added",
			Flags:   command.Write | command.DenyOOM | command.Fast, Keys: command.OneKey(command.RW | command.Access | command.Update),
			Handler: call.Handler(increxCommand), Replicate: call.Replicator(asSet), Differs: "NX and XX are Valkey options."},
	}
}

// increxOptions holds the options of INCREX. Each may be given once.
type increxOptions struct {
	setOptions // NX, XX, PERSIST and the time

	by, lower, upper operand
	float            bool // the increment was given with BYFLOAT
	saturate         bool // a sum outside the bounds becomes the nearest bound; otherwise nothing changes
	enx              bool // a key that has a deadline keeps it
}

// An operand is the unparsed value of an option that may be omitted.
type operand struct {
	text  []byte
	given bool
}

// parse parses the options, but leaves their numbers as text. It reports whether the options are valid.
func (o *increxOptions) parse(args [][]byte) bool {
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case command.IsWord(word, "NX") && !o.nx && !o.xx:
			o.nx = true
		case command.IsWord(word, "XX") && !o.nx && !o.xx:
			o.xx = true
		case command.IsWord(word, "SATURATE") && !o.saturate:
			o.saturate = true
		case command.IsWord(word, "ENX") && !o.enx:
			o.enx = true
		case command.IsWord(word, "PERSIST") && !o.persist:
			o.persist = true
		case i+1 < len(args) && o.parseValued(word, operand{args[i+1], true}):
			i++
		default:
			return false
		}
	}
	return !o.persist || (!o.enx && o.unit == "")
}

// parseValued parses an option that has a value, and reports whether it is valid.
func (o *increxOptions) parseValued(word []byte, v operand) bool {
	switch {
	case command.IsWord(word, "BYINT") && !o.by.given:
		o.by = v
	case command.IsWord(word, "BYFLOAT") && !o.by.given:
		o.by = v
		o.float = true
	case command.IsWord(word, "LBOUND") && !o.lower.given:
		o.lower = v
	case command.IsWord(word, "UBOUND") && !o.upper.given:
		o.upper = v
	case o.unit == "":
		o.unit = call.TimeUnit(word)
		o.time = v.text
		return o.unit != ""
	default:
		return false
	}
	return true
}

func increxCommand(ctx *call.Context) {
	var o increxOptions
	switch {
	case !o.parse(ctx.Args[2:]):
		ctx.Out.Error(call.ErrSyntax)
	case o.float:
		increx(ctx, &o, floats{})
	default:
		increx(ctx, &o, integers{})
	}
}

// increx executes INCREX with one kind of number.
func increx[N any](ctx *call.Context, o *increxOptions, kind arithmetic[N]) {
	step, problem := parseStep(kind, o)
	if problem == "" && o.enx && o.unit == "" {
		problem = errENX
	}
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	at, ok := parseDeadline(ctx, o.unit, o.time)
	if !ok {
		return
	}
	ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString)
	if !ok {
		return
	}
	old, problem := kind.load(ctx, ref)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	next, exact := step.from(kind, old)
	writes := o.admits(found) && (exact || o.saturate)
	if !writes {
		next = old
	}
	applied, problem := kind.subtract(next, old)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	ctx.Out.Array(2)
	kind.answer(ctx, next)
	kind.answer(ctx, applied)
	if writes {
		o.write(ctx, ref, at, func(deadline int64) { kind.store(ctx, next, deadline) })
	}
}

// write calls put with the deadline that the key at ref gets, or deletes the key if that deadline has passed.
// at is the deadline given in the options, or 0.
func (o *increxOptions) write(ctx *call.Context, ref keyspace.Ref, at int64, put func(deadline int64)) {
	old := ref.Deadline()
	switch {
	case o.persist && old != 0:
		put(0)
		ctx.Event(call.EventGeneric, "persist", ctx.Args[1])
	case at == 0 || (o.enx && old != 0):
		put(old)
	case !ctx.HasPassed(at):
		put(at)
		ctx.Event(call.EventGeneric, "expire", ctx.Args[1])
	case ref.Found():
		deleteKey(ctx, ref)
	}
}

// A boundedStep is an increment, together with inclusive bounds for the sum.
type boundedStep[N any] struct{ by, lower, upper N }

// parseStep parses the numbers of the options. If they are invalid, problem is the error to reply with.
func parseStep[N any](kind arithmetic[N], o *increxOptions) (s boundedStep[N], problem string) {
	// parse returns the number in v. It returns the default n if v was not given or an earlier number was invalid.
	parse := func(name string, v operand, n N) N {
		if v.given && problem == "" {
			n, problem = kind.parse(name, v.text)
		}
		return n
	}
	s = kind.defaults()
	s.by = parse("Increment", o.by, s.by)
	if problem == "" && kind.infinite(s.by) {
		problem = errInfiniteIncrement
	}
	s.lower = parse("LBOUND", o.lower, s.lower)
	s.upper = parse("UBOUND", o.upper, s.upper)
	if problem == "" && kind.less(s.upper, s.lower) {
		problem = errBounds
	}
	return s, problem
}

// from adds the increment to old, and clamps the sum to the bounds. exact reports whether the sum was within them.
func (s boundedStep[N]) from(kind arithmetic[N], old N) (next N, exact bool) {
	sum, overflow := kind.add(old, s.by)
	switch {
	case overflow > 0 || (overflow == 0 && kind.less(s.upper, sum)):
		return s.upper, false
	case overflow < 0 || kind.less(sum, s.lower):
		return s.lower, false
	default:
		return sum, true
	}
}
