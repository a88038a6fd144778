package expr

import (
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm/elementary"
)

// workCall is the fixed cost of a function call, in units of work. The bytes of its arguments and result are charged separately.
const workCall = 16

type function struct {
	name             string
	minArgs, maxArgs int    // number of arguments
	kinds            string // kinds of the first arguments: s for a string, n for a number, and a dot for anything
	run              body
}

// A body is the implementation of a function. The number and the kinds of the arguments have already been checked.
type body func(ev *evaluation, args []Value) (Value, error)

var functions = [...]function{
	{"exists", 1, 1, "", exists},
	{"case", 3, 3, "", nil}, // see choice
	{"to_number", 1, 1, "", toNumber},
	{"to_str", 1, 1, "", toString},
	{"matched_terms", 0, 1, "", matchedTerms},

	{"abs", 1, 1, "", ofNumber(math.Abs)},
	{"ceil", 1, 1, "", ofNumber(math.Ceil)},
	{"floor", 1, 1, "", ofNumber(math.Floor)},
	{"sqrt", 1, 1, "", ofNumber(math.Sqrt)},
	{"exp", 1, 1, "", ofNumber(elementary.Exp)},
	{"log", 1, 1, "", ofNumber(elementary.Log)},
	{"log2", 1, 1, "", ofNumber(log2)},
	{"geodistance", 2, 4, "", geoDistance},

	{"lower", 1, 1, "", ofBytes(lower)},
	{"upper", 1, 1, "", ofBytes(upper)},
	{"strlen", 1, 1, "s", length},
	{"startswith", 2, 2, "ss", startsWith},
	{"contains", 2, 2, "ss", contains},
	{"substr", 3, 3, "snn", substring},
	{"format", 1, maxTokens, "s", format},
	{"split", 1, 3, "sss", split},

	{"timefmt", 1, 2, ".s", formatTime},
	{"parsetime", 2, 2, "ss", parseTime},
	{"minute", 1, 1, "", timeFunc(startOf(time.Minute))},
	{"hour", 1, 1, "", timeFunc(startOf(time.Hour))},
	{"day", 1, 1, "", timeFunc(startOf(24 * time.Hour))},
	{"month", 1, 1, "", timeFunc(startOfMonth)},
	{"dayofweek", 1, 1, "", timeFunc(time.Time.Weekday)},
	{"dayofmonth", 1, 1, "", timeFunc(time.Time.Day)},
	{"dayofyear", 1, 1, "", timeFunc(func(t time.Time) int { return t.YearDay() - 1 })},
	{"monthofyear", 1, 1, "", timeFunc(func(t time.Time) time.Month { return t.Month() - 1 })},
	{"year", 1, 1, "", timeFunc(time.Time.Year)},
}

// findFunction returns the function with the given name, ignoring case, or nil.
func findFunction(name string) *function {
	name = mapBytes(name, lower)
	for i := range functions {
		if functions[i].name == name {
			return new(functions[i])
		}
	}
	return nil
}

// accepts reports whether v has the right kind for argument i.
func (f *function) accepts(i int, v Value) bool {
	if i >= len(f.kinds) || f.kinds[i] == '.' {
		return true
	}
	return (f.kinds[i] == 's' && v.kind == KindString) || (f.kinds[i] == 'n' && v.kind == KindNumber)
}

func exists(_ *evaluation, args []Value) (Value, error) { return Bool(!args[0].IsMissing()), nil }

func toString(_ *evaluation, args []Value) (Value, error) { return String(args[0].Text()), nil }

func toNumber(_ *evaluation, args []Value) (Value, error) {
	f, ok := args[0].Float()
	if !ok {
		return Value{}, errToNumber(args[0].text)
	}
	return Number(f), nil
}

// matchedTerms implements matched_terms. args[0] is the value of the property MatchedTerms, which the parser inserts. It may be followed by
// a limit on the number of terms.
func matchedTerms(_ *evaluation, args []Value) (Value, error) {
	terms := args[0].Elements()
	limit := 100.0
	if len(terms) == 0 {
		return Null(), nil
	}
	if f, ok := args[len(args)-1].Float(); ok && f >= 1 {
		limit = min(limit, f)
	}
	return List(terms[:min(len(terms), int(limit))]), nil
}
