package expr

import (
	"math"
	"slices"
	"strings"
)

type literal struct{ value Value }

func (n literal) eval(*evaluation) (Value, error) { return n.value, nil }

type property struct {
	name     string
	position int  // index in Expr.properties
	optional bool // a missing value is not an error
}

func (n property) eval(ev *evaluation) (Value, error) {
	v := ev.values[n.position]
	if v.IsMissing() && !n.optional {
		return v, missingError(n.name)
	}
	return v, nil
}

type not struct{ operand node }

func (n not) eval(ev *evaluation) (Value, error) {
	v, err := ev.eval(n.operand)
	return Bool(!v.IsTrue()), err
}

// logical is && or ||.
type logical struct {
	left, right node
	decisive    bool // the value of left that short-circuits: true for ||, false for &&
}

func (n logical) eval(ev *evaluation) (Value, error) {
	v, err := ev.operand(n.left)
	if err == nil && v.IsTrue() != n.decisive {
		v, err = ev.operand(n.right)
	}
	return Bool(v.IsTrue()), err
}

// choice is a call to the function case(), which evaluates only one of its branches.
type choice struct{ condition, then, otherwise node }

func (n choice) eval(ev *evaluation) (Value, error) {
	v, err := ev.eval(n.condition)
	switch {
	case err != nil:
		return v, err
	case v.IsTrue():
		return ev.eval(n.then)
	}
	return ev.eval(n.otherwise)
}

type arithmetic struct {
	left, right node
	operator    byte
}

func (n arithmetic) eval(ev *evaluation) (Value, error) {
	var operands [2]float64
	for i, operand := range [...]node{n.left, n.right} {
		v, err := ev.eval(operand)
		if err != nil {
			return v, err
		}
		var ok bool
		operands[i], ok = v.Float()
		if !ok {
			return v, errNotNumeric
		}
	}
	return Number(ev.calculate(n.operator, operands[0], operands[1])), nil
}

type comparison struct {
	left, right node
	operator    string
}

func (n comparison) eval(ev *evaluation) (Value, error) {
	a, err := ev.operand(n.left)
	if err != nil {
		return a, err
	}
	b, err := ev.operand(n.right)
	if err != nil || a.IsMissing() || b.IsMissing() {
		return Bool(false), err
	}
	operands := [...]Value{a, b}
	ev.matchCase(operands[:])
	order, isNaN, ok := compareOperands(operands[0], operands[1])
	switch {
	case ok && isNaN && !ev.legacy:
		return Bool(n.operator == "!="), nil
	case n.operator == "==":
		return Bool(ok && order == 0), nil
	case n.operator == "!=":
		return Bool(!ok || order != 0), nil
	case !ok:
		return Value{}, errNotComparable
	case order == 0:
		return Bool(strings.HasSuffix(n.operator, "=")), nil
	}
	wantsLess := n.operator[0] == '<'
	return Bool((order < 0) == wantsLess), nil
}

// compareOperands compares two values for the comparison operators. If one is a number, the other is converted to a number, which
// may fail. If either number is NaN, order is 0.
func compareOperands(a, b Value) (order int, isNaN, ok bool) {
	hasNull := a.kind == KindNull || b.kind == KindNull
	hasNumber := a.kind == KindNumber || b.kind == KindNumber
	if hasNull || !hasNumber {
		return Compare(a, b), false, true
	}
	x, okX := a.Float()
	y, okY := b.Float()
	isNaN = math.IsNaN(x) || math.IsNaN(y)
	if !isNaN {
		order = Compare(Number(x), Number(y))
	}
	return order, isNaN, okX && okY
}

type invocation struct {
	function *function
	args     []node
}

func (n invocation) eval(ev *evaluation) (Value, error) {
	args := make([]Value, len(n.args))
	for i, arg := range n.args {
		var err error
		args[i], err = ev.eval(arg)
		if err != nil {
			return Value{}, err
		}
		if !n.function.accepts(i, args[i]) {
			return Value{}, errArgumentType(n.function.name, i)
		}
	}
	ev.meter.Spend(workCall)
	result, err := n.function.run(ev, args)
	if slices.ContainsFunc(args, Value.IsCaseless) {
		result = asCaseless(result)
	}
	return result, err
}
