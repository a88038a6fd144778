package strings

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

// timeUsage lists the options that set a deadline, as alternatives of a usage line.
const timeUsage = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds"

// setOptions holds the options of SET, MSETEX and GETEX.
type setOptions struct {
	nx, xx, get, keepTTL, persist bool
	unit                          string // EX, PX, EXAT or PXAT; empty for none
	time                          []byte
	condition                     condition
}

// A grammar says which of the setOptions a command takes. Every grammar includes the options in timeUsage.
type grammar uint8

const (
	takesExistence grammar = 1 << iota // NX and XX
	takesGet
	takesKeepTTL
	takesPersist
	takesCondition

	// takesRewritten accepts two invalid forms that Redis and Valkey produce when they rewrite a valid command for their replicas:
	//   - "EX 1 PXAT n" from "EX 1 EX 2", because they convert only the last time;
	//   - "IFEQ" from "IFEQ get GET", because they remove every word GET.
	takesRewritten

	msetexGrammar = takesExistence | takesKeepTTL
	setGrammar    = msetexGrammar | takesGet | takesCondition
)

func (g grammar) has(option grammar) bool { return g&option != 0 }

// in adapts a grammar to the context. Conditions depend on the feature level, and a command that was replicated from another server may
// have a rewritten form.
func (g grammar) in(ctx *call.Context) grammar {
	switch {
	case !ctx.HasRedis8():
		return g &^ takesCondition
	case ctx.State.Foreign:
		return g | takesRewritten
	}
	return g
}

// parse parses the options, and reports whether they are valid. An option may be repeated; its last value counts.
func (o *setOptions) parse(args [][]byte, g grammar) bool {
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case command.IsWord(word, "NX") && !o.xx && g.has(takesExistence):
			o.nx = true
		case command.IsWord(word, "XX") && !o.nx && g.has(takesExistence):
			o.xx = true
		case command.IsWord(word, "GET") && g.has(takesGet):
			o.get = true
		case command.IsWord(word, "KEEPTTL") && o.unit == "" && g.has(takesKeepTTL):
			o.keepTTL = true
		case command.IsWord(word, "PERSIST") && o.unit == "" && g.has(takesPersist):
			o.persist = true
		case i+1 == len(args):
			return g.has(takesRewritten) && comparisonOf(word) != always
		case o.parseValued(word, args[i+1], g):
			i++
		default:
			return false
		}
	}
	return true
}

// parseValued parses an option that has a value, and reports whether it is valid after the options so far. As in Redis, NX and XX may
// follow a condition, but must not precede it.
func (o *setOptions) parseValued(word, operand []byte, g grammar) bool {
	if unit := call.TimeUnit(word); unit != "" {
		conflicts := o.unit != "" && o.unit != unit && !g.has(takesRewritten)
		o.unit = unit
		o.time = operand
		return !conflicts && !o.keepTTL && !o.persist
	}
	earlier := o.condition.how
	how := comparisonOf(word)
	o.condition = condition{how, operand}
	conflicts := o.nx || o.xx || (earlier != always && earlier != how)
	return how != always && g.has(takesCondition) && !conflicts
}

// admits reports whether NX and XX allow the key to be written.
func (o *setOptions) admits(exists bool) bool {
	if exists {
		return !o.nx
	}
	return !o.xx
}

// parseDeadline converts the time given with EX, PX, EXAT or PXAT to a deadline in ms since the epoch. It returns 0 if unit is empty. If
// the time is invalid, it replies with an error.
func parseDeadline(ctx *call.Context, unit string, text []byte) (at int64, ok bool) {
	if unit == "" {
		return 0, true
	}
	n, ok := ctx.Integer(text)
	if !ok {
		return 0, false
	}
	// A time that would overflow becomes 0, which is rejected below.
	if (unit == "EX" || unit == "EXAT") && n > 0 {
		if n > math.MaxInt64/1000 {
			n = 0
		}
		n *= 1000
	}
	if (unit == "EX" || unit == "PX") && n > 0 {
		if n > math.MaxInt64-ctx.Now {
			n = 0
		} else {
			n += ctx.Now
		}
	}
	if n <= 0 {
		ctx.Out.Error(call.ErrExpire(ctx.Name()))
		return 0, false
	}
	return n, true
}
