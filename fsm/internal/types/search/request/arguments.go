package request

import (
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// maxKeyword is the maximum length of a keyword, in bytes.
const maxKeyword = 64

// arguments reads the arguments of a command in order. It keeps the first error, and then acts as if no arguments were left.
// In its methods, option is the name of the argument in error messages.
type arguments struct {
	all              [][]byte
	position         int
	err              error
	skipsExpressions bool // don't parse expressions: the plan will not run, and no budget limits the work of parsing them
	budget           *pipeline.Budget
	settings         Settings

	timeoutMS int // the option TIMEOUT; 0 for no limit
}

// newArguments returns a reader for the arguments after the command name and the index name.
func newArguments(args [][]byte, s Settings, m module.Meter) *arguments {
	return &arguments{all: args[min(2, len(args)):], budget: pipeline.NewBudget(m), settings: s}
}

// fail records an error. It does nothing for nil.
func (a *arguments) fail(err error) {
	if a.err == nil {
		a.err = err
	}
}

func (a *arguments) more() bool { return a.err == nil && a.position < len(a.all) }

// keywordOf returns an argument in upper case, or "" if it is too long for a keyword.
func keywordOf[T string | []byte](arg T) string {
	if len(arg) > maxKeyword {
		return ""
	}
	return text.Keyword(string(arg))
}

// keyword reads an argument as a keyword.
func (a *arguments) keyword() string { return keywordOf(a.bytes("the command")) }

// accept skips the next argument if it is the keyword.
func (a *arguments) accept(keyword string) bool {
	if !a.more() || len(a.all[a.position]) != len(keyword) || keywordOf(a.all[a.position]) != keyword {
		return false
	}
	a.position++
	return true
}

func (a *arguments) expect(keyword string) {
	if !a.accept(keyword) {
		a.fail(errExpected.With(keyword))
	}
}

// failUnknown rejects the argument that was read last.
func (a *arguments) failUnknown() { a.fail(errUnknown.With(a.all[a.position-1], a.position-1)) }

// several reads n arguments. If fewer are left, it records an error and returns nil.
func (a *arguments) several(option string, n int) [][]byte {
	if a.err != nil || n > len(a.all)-a.position {
		a.fail(errMissing.With(option))
		return nil
	}
	a.position += n
	return a.all[a.position-n : a.position]
}

// bytes reads an argument of any length.
func (a *arguments) bytes(option string) []byte {
	if one := a.several(option, 1); one != nil {
		return one[0]
	}
	return nil
}

// next reads an argument of at most schema.MaxArgument bytes as a string.
func (a *arguments) next(option string) string { return a.short(a.bytes(option)) }

// short converts an argument to a string and reserves its memory. It fails if the argument is longer than schema.MaxArgument.
func (a *arguments) short(arg []byte) string {
	if len(arg) > schema.MaxArgument {
		a.fail(errLongName.With(schema.MaxArgument))
		return ""
	}
	a.fail(a.budget.Reserve(expr.ValueSize + len(arg)))
	return string(arg)
}

func (a *arguments) integer(option string, minValue, maxValue int) int {
	n, err := strconv.Atoi(a.next(option))
	if err != nil {
		a.fail(errConvert.With(option))
	} else if n < minValue || n > maxValue {
		a.fail(errBounds.With(option))
	}
	return max(minValue, min(n, maxValue))
}

// integerOr is like integer, but has one error for everything that can be wrong with the argument.
func (a *arguments) integerOr(problem error, minValue, maxValue int) int {
	failedBefore := a.err != nil
	n := a.integer("", minValue, maxValue)
	if a.err != nil && !failedBefore {
		a.err = problem
	}
	return n
}

// rows reads a number of rows. It caps the number at pipeline.MaxLimit instead of rejecting it, because clients pass huge numbers to get
// all rows.
func (a *arguments) rows(option string) int {
	return min(a.integer(option, 0, math.MaxInt), pipeline.MaxLimit)
}

// number reads a finite number that is not negative.
func (a *arguments) number(option string) float64 {
	arg := a.next(option)
	a.budget.Spend(expr.String(arg).WorkFloat())
	x, ok := text.ParseNumber(arg)
	if !ok {
		a.fail(errConvert.With(option))
	} else if x < 0 || math.IsInf(x, 0) {
		a.fail(errBounds.With(option))
	}
	return x
}

// counted reads a count, and that many arguments.
func (a *arguments) counted(option string) [][]byte { return a.several(option, a.rows(option)) }

// names is like counted, but converts each argument to a string as short does.
func (a *arguments) names(option string) (names []string) {
	for _, arg := range a.counted(option) {
		names = append(names, a.short(arg))
		if a.err != nil {
			return nil
		}
	}
	return names
}

// within reads a count, and calls read until that many arguments are used up. read sees only those arguments.
func (a *arguments) within(option string, read func(inner *arguments)) {
	inner := &arguments{all: a.counted(option), budget: a.budget, settings: a.settings}
	for inner.more() {
		read(inner)
	}
	a.fail(inner.err)
}
