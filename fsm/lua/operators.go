package lua

import (
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// This file defines what operators do to operands of the wrong type: raise Lua's errors, and convert strings to numbers. Left to itself,
// gopher-lua would raise different errors, some with memory addresses, and convert a different set of strings. But it first consults the
// metatables of such operands. So every type except table gets a metatable here, which scripts cannot see.

// openOperators sets the metatables of all types except tables.
func (e *Engine) openOperators() {
	e.stringMetatable = e.main.NewTable()
	stringLibrary := vm.Field(e.globals, "string")
	e.stringMetatable.RawSetString("__index", stringLibrary)
	for _, v := range []lua.LValue{lua.LNil, lua.LFalse, lua.LNumber(0), lua.LString(""), e.protectedCall, e.main} {
		mt := e.errorMetatable()
		switch v.(type) {
		case lua.LString:
			mt.RawSetString("__index", stringLibrary)
		case *lua.LFunction:
			mt.RawSetString("__call", lua.LNil)
		}
		e.main.SetMetatable(v, mt)
	}
}

// errorMetatable returns a metatable whose operators raise Lua's errors.
func (e *Engine) errorMetatable() *lua.LTable {
	mt := e.main.NewTable()
	for _, event := range []string{"__add", "__sub", "__mul", "__div", "__mod", "__pow"} {
		mt.RawSetString(event, e.function(arithmetic(event)))
	}
	mt.RawSetString("__unm", e.function(negation))
	mt.RawSetString("__concat", e.function(concatenation))
	mt.RawSetString("__index", e.function(indexError))
	mt.RawSetString("__newindex", e.function(indexError))
	mt.RawSetString("__len", e.function(lengthError))
	mt.RawSetString("__call", e.function(callError))
	return mt
}

// metamethodOfSecond returns the metamethod that the second of two operands has for an operator.
func metamethodOfSecond(L *lua.LState, event string) (lua.LValue, bool) {
	if t, ok := L.Get(2).(*lua.LTable); ok {
		if mt, ok := t.Metatable.(*lua.LTable); ok {
			f := vm.Field(mt, event)
			return f, f != lua.LNil
		}
	}
	return nil, false
}

func (e *Engine) callMetamethod(L *lua.LState, f lua.LValue) int {
	e.call(L, f, 1, L.Get(1), L.Get(2))
	return 1
}

// arithmetic returns the metamethod of an arithmetic operator for operands that are not both numbers.
func arithmetic(event string) function {
	return func(e *Engine, L *lua.LState) int {
		e.countStepsLevel1(L, stepsOfCall)
		a, ok1 := e.numberOf(L, L.Get(1))
		b, ok2 := e.numberOf(L, L.Get(2))
		if !ok1 || !ok2 {
			if f, ok := metamethodOfSecond(L, event); ok {
				return e.callMetamethod(L, f)
			}
			if ok1 {
				e.typeError(L, "perform arithmetic on", L.Get(2), secondOf)
			}
			e.typeError(L, "perform arithmetic on", L.Get(1), firstOf)
		}
		if event == "__mod" {
			e.countModulo(L, a, b)
		}
		L.Push(lua.LNumber(compute(event, a, b, e.limits.Portable)))
		return 1
	}
}

// compute returns the result of an arithmetic operator. portable is Limits.Portable.
func compute(event string, a, b float64, portable bool) float64 {
	switch event {
	case "__add":
		return a + b
	case "__sub":
		return a - b
	case "__mul":
		return a * b
	case "__div":
		return a / b
	case "__pow":
		if portable {
			return elementary.Pow(a, b)
		}
		return math.Pow(a, b)
	}
	r := math.Mod(a, b)
	signsDiffer := (b > 0 && r < 0) || (b < 0 && r > 0)
	if signsDiffer {
		r += b
	}
	return r
}

func negation(e *Engine, L *lua.LState) int {
	n, ok := e.numberOf(L, L.Get(1))
	if !ok {
		e.typeError(L, "perform arithmetic on", L.Get(1), firstOf)
	}
	L.Push(lua.LNumber(-n))
	return 1
}

func concatenation(e *Engine, L *lua.LState) int {
	if f, ok := metamethodOfSecond(L, "__concat"); ok {
		return e.callMetamethod(L, f)
	}
	wrong := L.Get(1)
	if _, ok := textOf(wrong); ok {
		wrong = L.Get(2)
	}
	e.typeError(L, "concatenate", wrong, func(inst vm.Instruction) (int, bool) { return concatOperand(L, wrong, inst) })
	return 0
}

func indexError(e *Engine, L *lua.LState) int {
	e.typeError(L, "index", L.Get(1), indexedOf)
	return 0
}

func lengthError(e *Engine, L *lua.LState) int {
	e.typeError(L, "get length of", L.Get(1), firstOf)
	return 0
}

func callError(e *Engine, L *lua.LState) int {
	e.typeError(L, "call", L.Get(1), calledOf)
	return 0
}

// concatOperand returns the last register that holds v among the operands of the concatenation inst.
func concatOperand(L *lua.LState, v lua.LValue, inst vm.Instruction) (int, bool) {
	state := vm.StateOf(L)
	for n := inst.C(); inst.Op() == lua.OP_CONCAT && n >= inst.B() && n < vm.MaxRegisters; n-- {
		if state.Registry.Array[state.CurrentFrame.Parent.LocalBase+n] == v {
			return n, true
		}
	}
	return 0, false
}
