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
	partial          bool // the command is one group's share, at a level that has the rounds of ranking.go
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

// Some errors have Redis' exact text only from call.LevelProduction on, because a script can store the text of an error.

// failAs records the error exact, or earlier below call.LevelProduction.
func (a *arguments) failAs(exact, earlier error) {
	if a.settings.production() {
		a.fail(exact)
	} else {
		a.fail(earlier)
	}
}

// failingAs calls read. From call.LevelProduction on, it replaces any error that read causes with exact.
func (a *arguments) failingAs(exact error, read func()) {
	failedBefore := a.err != nil
	read()
	if a.err != nil && !failedBefore && a.settings.production() {
		a.err = exact
	}
}

// require fails with exact unless n arguments are left. Below call.LevelProduction it does nothing, and reading them fails instead.
func (a *arguments) require(n int, exact error) {
	if a.left() < n && a.settings.production() {
		a.fail(exact)
	}
}

func (a *arguments) left() int { return len(a.all) - a.position }

// peekCount returns the next argument, if that is a number which is not negative, without reading it.
func (a *arguments) peekCount() (n int, ok bool) {
	if !a.more() || len(a.all[a.position]) > maxKeyword {
		return 0, false
	}
	n, err := strconv.Atoi(string(a.all[a.position]))
	return n, err == nil && n >= 0
}

// requireProduction rejects an option below the feature level that introduced it.
func (a *arguments) requireProduction(option string) {
	if !a.settings.production() {
		a.fail(schema.ErrUnsupported.With(option))
	}
}

// failUnknown rejects the argument that was read last.
func (a *arguments) failUnknown() { a.fail(errUnknown.With(a.all[a.position-1], a.position-1)) }

// several reads n arguments. If fewer are left, it records an error and returns nil.
func (a *arguments) several(option string, n int) [][]byte {
	if a.err != nil || n > a.left() {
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
