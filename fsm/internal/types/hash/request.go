package hash

import (
	"math"
	"math/bits"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// A request holds the arguments of the HEXPIRE family, HGETEX or HSETEX. Its methods parse them. They return the error to reply
// with, or an empty string.
type request struct {
	given  option
	when   call.ExpireOptions // the conditions of HEXPIRE
	at     int64              // the deadline, in ms since the epoch
	fields [][]byte           // for HSETEX, each is followed by its value
}

// An option is one of the keywords that a request may have, as a bit, or a set of such keywords.
type option uint16

const (
	optNX option = 1 << iota
	optXX
	optGT
	optLT
	optFNX
	optFXX
	optKeepTTL
	optPersist
	optFields
	optTime // EX, PX, EXAT or PXAT
)

// optionOf returns the option that a word names, or 0.
func optionOf(word []byte) option {
	for i, name := range [...]string{"NX", "XX", "GT", "LT", "FNX", "FXX", "KEEPTTL", "PERSIST", "FIELDS"} { // in the order of the constants
		if command.IsWord(word, name) {
			return 1 << i
		}
	}
	if call.TimeUnit(word) != "" {
		return optTime
	}
	return 0
}

// has reports whether any of the options was given.
func (r *request) has(o option) bool { return r.given&o != 0 }

// A syntax is the kind of command that a request is for.
type syntax uint8

const (
	hexpireSyntax syntax = iota
	hgetexSyntax
	hsetexSyntax
)

// parseRequest parses options and fields, or replies with an error. Starting with call.LevelRedis8, options may follow the fields, so it
// tries parseAnyOrder first. If that fails, the dialect decides whether to report its error, or to fall back to parseFixedOrder. HSETEX
// with NX or XX never falls back, because parseFixedOrder does not know these options.
func parseRequest(ctx *call.Context, s syntax, args [][]byte) (r request, ok bool) {
	if ctx.HasRedis8() {
		problem := r.parseAnyOrder(ctx, s, args)
		needsAnyOrder := s == hsetexSyntax && r.has(optNX|optXX)
		if problem == "" || ctx.Dialect().Hashes.AnyOrderErrors || needsAnyOrder {
			return r, accepted(ctx, problem)
		}
	}
	r = request{}
	problem := r.parseFixedOrder(ctx, s, args)
	return r, accepted(ctx, problem)
}

// accepted reports whether problem is empty. Otherwise it replies with problem as an error.
func accepted(ctx *call.Context, problem string) bool {
	if problem != "" {
		ctx.Out.Error(problem)
	}
	return problem == ""
}

// lenient reports whether to accept arguments that Redis would reject, because the command is replicated from another server, which may be
// Valkey. Valkey accepts an option twice, XX together with GT or LT, and deadlines after value.MaxDeadline.
func lenient(ctx *call.Context) bool { return ctx.State.Foreign && ctx.HasRedis8() }

// parseAnyOrder parses the arguments as Redis 8.6 does.
func (r *request) parseAnyOrder(ctx *call.Context, s syntax, args [][]byte) (problem string) {
	for len(args) > 0 && problem == "" {
		o := optionOf(args[0])
		switch {
		case o == optFields:
			args, problem = r.parseCounted(ctx, s, args[1:])
		case o&s.known() == 0:
			problem = errUnknownWord(args[0])
		default:
			args, problem = r.parseOption(ctx, s, o, args)
		}
	}
	switch {
	case problem != "":
		return problem
	case r.fields == nil:
		return errNoFields
	case s == hexpireSyntax && bits.OnesCount16(uint16(r.given)) > 1 && !lenient(ctx):
		return errConditions
	case s == hgetexSyntax && r.has(optKeepTTL|optFNX|optFXX), s == hsetexSyntax && r.has(optPersist):
		return errUnknown
	}
	return ""
}

// known returns the options that parseAnyOrder recognizes for a syntax. HGETEX and HSETEX recognize most of each other's options, because
// they reject them only after checking for all other errors.
func (s syntax) known() option {
	const shared = optTime | optKeepTTL | optPersist | optFNX | optFXX
	bySyntax := [...]option{
		hexpireSyntax: optNX | optXX | optGT | optLT,
		hgetexSyntax:  shared,
		hsetexSyntax:  shared | optNX | optXX,
	}
	return bySyntax[s]
}

// parseOption parses the option o at the front of args, and returns what follows it.
func (r *request) parseOption(ctx *call.Context, s syntax, o option, args [][]byte) (rest [][]byte, problem string) {
	problem = r.conflict(s, o)
	if problem != "" && !lenient(ctx) {
		return nil, problem
	}
	r.given |= o
	switch {
	case s == hexpireSyntax:
		r.when.Parse(args[:1]) // ignore its error, whose text is meant for EXPIRE
	case o == optTime && len(args) == 1:
		return nil, errNoTime
	case o == optTime:
		r.at, problem = optionDeadline(ctx, call.TimeUnit(args[0]), args[1])
		return args[2:], problem
	}
	return args[1:], ""
}

// conflict returns an error if an option conflicts with an earlier option.
func (r *request) conflict(s syntax, o option) string {
	switch {
	case o == optTime && r.has(optKeepTTL|optPersist), o&(optTime|optKeepTTL|optPersist) != 0 && r.has(optTime|o):
		if s == hgetexSyntax {
			return errOneChange
		}
		return errOneExpiration
	case o&(optFNX|optFXX) != 0 && r.has(optFNX|optFXX):
		return errOneCondition
	case s == hsetexSyntax && (r.given|o)&(optNX|optXX) == optNX|optXX:
		return call.ErrSyntax
	}
	return ""
}

// parseCounted parses a count and that many fields at the front of args, and returns what follows them.
func (r *request) parseCounted(ctx *call.Context, s syntax, args [][]byte) (rest [][]byte, problem string) {
	switch {
	case r.fields != nil:
		return nil, errFieldsTwice
	case s == hexpireSyntax && len(args) < 2:
		return nil, errFieldsShort
	case len(args) == 0:
		return nil, call.ErrArity(ctx.Name())
	}
	n, ok := number.ParseInt(args[0])
	ok = ok && n >= 1 && n <= math.MaxInt32
	switch {
	case !ok && s == hexpireSyntax:
		return nil, errNumFieldsExpire
	case !ok:
		return nil, errNumPairs
	case s == hsetexSyntax:
		n *= 2
	}
	if n >= int64(len(args)) {
		return nil, errTooFewFields
	}
	r.fields = args[1 : 1+n]
	return args[1+n:], ""
}

// parseFixedOrder parses options, and then fields up to the end. The arity of each command is high enough that its options cannot
// use up args.
func (r *request) parseFixedOrder(ctx *call.Context, s syntax, args [][]byte) (problem string) {
	allowed := optTime | optPersist
	badCount := errNumFields
	switch s {
	case hsetexSyntax:
		return r.parseFixedPairs(ctx, args)
	case hexpireSyntax:
		allowed = s.known()
		badCount = errNumFieldsExpire
	}
	if o := optionOf(args[0]); o&allowed != 0 {
		args, problem = r.parseOption(ctx, s, o, args)
		if problem != "" {
			return problem
		}
	}
	r.fields, problem = fieldList(ctx, args, badCount)
	return problem
}

// parseFixedPairs is like parseFixedOrder, but for HSETEX.
func (r *request) parseFixedPairs(ctx *call.Context, args [][]byte) (problem string) {
	for len(args) > 0 && !command.IsWord(args[0], "FIELDS") {
		o := optionOf(args[0])
		if o&(optTime|optKeepTTL|optFNX|optFXX) == 0 {
			return errUnknownArgument(args[0])
		}
		args, problem = r.parseOption(ctx, hsetexSyntax, o, args)
		if problem != "" {
			return problem
		}
	}
	if len(args) < 4 {
		return call.ErrArity(ctx.Name())
	}
	args, problem = r.parseCounted(ctx, hsetexSyntax, args[1:])
	if len(args) > 0 || problem == errTooFewFields {
		return call.ErrArity(ctx.Name())
	}
	return problem
}

// fieldList parses FIELDS, a count, and that many fields, which must be the last of args. badCount is the error for a count that is not
// a positive integer.
func fieldList(ctx *call.Context, args [][]byte, badCount string) (list [][]byte, problem string) {
	switch {
	case !command.IsWord(args[0], "FIELDS"):
		return nil, errFields
	case len(args) == 1:
		return nil, call.ErrArity(ctx.Name())
	}
	n, ok := number.ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return nil, badCount
	case n != int64(len(args)-2):
		return nil, errNumFieldsMatch
	}
	return args[2:], ""
}

// optionDeadline parses the time of EX, PX, EXAT or PXAT.
func optionDeadline(ctx *call.Context, unit string, arg []byte) (at int64, problem string) {
	ms, base := int64(1), int64(0)
	if unit == "EX" || unit == "EXAT" {
		ms = 1000
	}
	if unit == "EX" || unit == "PX" {
		base = ctx.Now
	}
	return fieldDeadline(ctx, arg, ms, base)
}

// fieldDeadline parses arg as a number n, and returns base + n*unit. base, unit and the result are in ms.
func fieldDeadline(ctx *call.Context, arg []byte, unit, base int64) (at int64, problem string) {
	n, ok := number.ParseInt(arg)
	switch {
	case !ok:
		return 0, call.ErrNotInteger
	case n < 0:
		return 0, errFieldTime
	case n <= value.MaxDeadline/unit && n*unit <= value.MaxDeadline-base:
		return n*unit + base, ""
	case lenient(ctx):
		return value.MaxDeadline, ""
	}
	return 0, call.ErrExpire(ctx.Name())
}
