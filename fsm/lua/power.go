package lua

import (
	"math"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// The operator ^ needs special treatment for Limits.Portable. gopher-lua computes it with package math, both when
// it runs a script and, for constant operands, when it compiles one. In both cases, the result must come from elementary.Pow instead.

// compiledCode is compiled source code.
type compiledCode struct {
	portable *lua.FunctionProto // for Limits.Portable
	plain    *lua.FunctionProto // for other limits: the same code, unless package math has a different result for a constant power
}

// forLimits returns the code for a run with these limits.
func (c compiledCode) forLimits(l Limits) *lua.FunctionProto {
	if l.Portable {
		return c.portable
	}
	return c.plain
}

// foldPower computes a power whose operands are constants. It replaces the expression with "result * 1", which the compiler folds in turn.
// A plain number would not do, because the compiler generates different code for an if statement whose condition is a number.
func (w *syntaxWalk) foldPower(e *ast.ArithmeticOpExpr) {
	a, ok1 := constantOf(e.Lhs)
	b, ok2 := constantOf(e.Rhs)
	if !ok1 || !ok2 {
		return
	}
	power := elementary.Pow(a, b)
	plain := math.Pow(a, b)
	if power != plain && !math.IsNaN(power) {
		w.powersDiffer = true
	}
	e.Operator = "*"
	e.Lhs = &ast.NumberExpr{Value: strconv.FormatFloat(power, 'e', -1, 64)} // the compiler reads -0 as an integer, but not -0e+00
	e.Rhs = &ast.NumberExpr{Value: "1"}
}

// constantOf returns the value of a constant expression, or false if e is not constant. Powers within e must already be folded.
func constantOf(e ast.Expr) (float64, bool) {
	switch e := e.(type) {
	case *ast.NumberExpr:
		return parseNumber(e.Value)
	case *ast.UnaryMinusOpExpr:
		f, ok := constantOf(e.Expr)
		return -f, ok
	case *ast.ArithmeticOpExpr:
		event := ""
		switch e.Operator {
		case "+":
			event = "__add"
		case "-":
			event = "__sub"
		case "*":
			event = "__mul"
		case "/":
			event = "__div"
		case "%":
			event = "__mod"
		default:
			return 0, false // a power whose operands are not constant
		}
		if a, ok := constantOf(e.Lhs); ok {
			b, ok := constantOf(e.Rhs)
			return compute(event, a, b, true), ok
		}
	}
	return 0, false
}

// stepsOfPower is the cost of elementary.Pow.
const stepsOfPower = 10

// power executes a ^ instruction with Limits.Portable, and reports whether it did. Operands that are not numbers are left to metatables.
func (t *thread) power(f *vm.Frame, inst vm.Instruction) bool {
	a, ok1 := t.operand(f, inst.B()).(lua.LNumber)
	b, ok2 := t.operand(f, inst.C()).(lua.LNumber)
	if !ok1 || !ok2 || !t.engine.limits.Portable {
		return false
	}
	t.engine.steps -= stepsOfPower // the next instruction checks the limit
	vm.Store(t.L, f.LocalBase+inst.A(), t.numbers.Value(lua.LNumber(elementary.Pow(float64(a), float64(b)))))
	return true
}
