// Package expr implements the expression language of APPLY and FILTER in FT.AGGREGATE, and of FILTER in FT.CREATE:
//
//	@price * 1.19 > 100 && startswith(lower(@name), "a")
//
// Parse turns the text into a tree, and lists the properties that it names. The caller finds their values in its row or document,
// and passes them to Eval or Matches. So this package knows nothing about rows or keys.
//
// Results are the same on all CPUs and with all versions of Go: math functions come from package elementary, times are in UTC,
// and only ASCII letters count as letters, except in comparisons with a Caseless string.
package expr

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// MatchedTerms is the property that the function matched_terms reads. Its value is a list of words, or missing.
const MatchedTerms = "matched_terms()"

const (
	maxTokens = 1 << 14  // per expression; this also bounds the height of its tree
	maxDepth  = 128      // nesting of parentheses, calls and right-associative operators
	maxBytes  = 64 << 20 // bytes that one evaluation may read and produce

	// Costs, in the units of work that max-command-work limits.
	workToken    = 8 // units for parsing a token
	workNode     = 4 // units for evaluating a node
	bytesPerUnit = 8 // reading or producing this many bytes costs one unit
)

// An Expr is a parsed expression. It is immutable.
type Expr struct {
	root       node
	properties []string
}

// Properties returns the distinct names of the properties that e uses, without the @. The caller must not change them.
func (e *Expr) Properties() []string { return e.properties }

// Eval evaluates e. values has one element for each of Properties. It is an error to use a missing value, except as the argument of
// exists(). An error's text is the complete reply to the client.
func (e *Expr) Eval(values []Value, m module.Meter) (Value, error) {
	ev := evaluation{values: values, meter: m}
	return ev.eval(e.root)
}

// EvalLegacy is like Eval, but for the feature levels below 13. There, as in Redis, NaN is equal to every number.
func (e *Expr) EvalLegacy(values []Value, m module.Meter) (Value, error) {
	ev := evaluation{values: values, meter: m, legacy: true}
	return ev.eval(e.root)
}

// Matches reports whether e is true for a document. Unlike in Eval, a comparison with a missing value is false, and so is a
// missing operand of && and ||. If there is an error, the document does not match. The work is bounded even if m has no limit.
// Without strictNaN, NaN is equal to every number.
func (e *Expr) Matches(values []Value, strictNaN bool, m module.Meter) bool {
	ev := evaluation{values: values, meter: m, lenient: true, legacy: !strictNaN}
	v, err := ev.eval(e.root)
	return err == nil && v.IsTrue()
}

// An evaluation is the state of one call to Eval or Matches.
type evaluation struct {
	values  []Value
	meter   module.Meter
	lenient bool // the rules of Matches apply
	legacy  bool // see EvalLegacy
	bytes   int  // bytes read and produced so far
}

// A node is an inner node or a leaf of the tree.
type node interface {
	eval(ev *evaluation) (Value, error)
}

// eval evaluates a node. It also charges in advance for what the node's parent may do with the result: scan its bytes once, and convert it
// to a number.
func (ev *evaluation) eval(n node) (Value, error) {
	ev.meter.Spend(workNode)
	v, err := n.eval(ev)
	if err != nil {
		return Value{}, err
	}
	ev.meter.Spend(v.WorkFloat())
	return v, ev.count(v.Size() - ValueSize)
}

// count charges for n bytes that are about to be read or produced. It returns an error once the total exceeds maxBytes.
func (ev *evaluation) count(n int) error {
	ev.bytes += n
	if ev.bytes > maxBytes {
		return errTooManyBytes
	}
	ev.meter.Spend(int64(n / bytesPerUnit))
	return nil
}

// operand evaluates an operand of a comparison or a logical operator. In a lenient evaluation the result may be missing.
func (ev *evaluation) operand(n node) (Value, error) {
	v, err := ev.eval(n)
	if _, missing := errors.AsType[missingError](err); missing && ev.lenient {
		return Value{}, nil
	}
	return v, err
}
