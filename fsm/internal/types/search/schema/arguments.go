package schema

import (
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// arguments reads the arguments of a command in order. It keeps the first error, and then acts as if no arguments were left.
type arguments struct {
	rest [][]byte
	err  error

	basic    bool // see Defaults.Basic
	looseNaN bool // see Defaults.LooseNaN
	stored   bool // the arguments come from Definition.Args
}

func newArguments(args [][]byte) *arguments {
	a := &arguments{rest: args}
	for _, arg := range args {
		if len(arg) > MaxArgument {
			a.fail(errLongArgument.With(MaxArgument))
			break
		}
	}
	return a
}

func (a *arguments) fail(err error) {
	if a.err == nil {
		a.rest = nil
		a.err = err
	}
}

// requireLevel fails if the named feature is not available at the feature level.
func (a *arguments) requireLevel(feature string) {
	if a.basic {
		a.fail(ErrUnsupported.With(feature))
	}
}

func (a *arguments) more() bool { return len(a.rest) > 0 }

// peek returns the i-th remaining argument as a keyword, without consuming it. It returns "" if there is no such argument.
func (a *arguments) peek(i int) string {
	if i >= len(a.rest) {
		return ""
	}
	return text.Keyword(string(a.rest[i]))
}

// accept consumes the next argument if it is the given keyword, and reports whether it did.
func (a *arguments) accept(keyword string) bool {
	if !a.more() || len(a.rest[0]) != len(keyword) || a.peek(0) != keyword {
		return false
	}
	a.rest = a.rest[1:]
	return true
}

// acceptFlag sets the flag that the next argument names, if there is one.
func (a *arguments) acceptFlag(flags []flag) bool {
	for _, f := range flags {
		if a.accept(f.name) {
			*f.set = true
			return true
		}
	}
	return false
}

// next consumes and returns the next argument. Here and in the functions below, option is what error messages call the argument.
func (a *arguments) next(option string) string {
	if !a.more() {
		a.fail(errMissing.With(option))
		return ""
	}
	arg := a.rest[0]
	a.rest = a.rest[1:]
	return string(arg)
}

func (a *arguments) integer(option string, minValue, maxValue int) int {
	n, err := strconv.Atoi(a.next(option))
	switch {
	case err != nil:
		a.fail(errConvert.With(option))
	case n < minValue || n > maxValue:
		a.fail(errBounds.With(option))
	default:
		return n
	}
	return 0
}

// number reads a finite number that is not negative.
func (a *arguments) number(option string) float64 {
	x, ok := text.ParseNumber(a.next(option))
	if !ok {
		a.fail(errConvert.With(option))
	} else if x < 0 || math.IsInf(x, 0) {
		a.fail(errBounds.With(option))
	}
	return x
}

// list reads a count, and that many arguments.
func (a *arguments) list(option string, maxCount int) []string {
	items := make([]string, a.integer(option, 0, maxCount))
	for i := range items {
		items[i] = a.next(option)
	}
	return items
}

// choice reads a keyword, and converts it to a value with parse. It records an error if parse does not know the keyword.
func choice[T any](a *arguments, option string, parse func(string) (T, bool)) T {
	v, ok := parse(text.Keyword(a.next(option)))
	if !ok {
		a.fail(errUnknown.With(option))
	}
	return v
}
