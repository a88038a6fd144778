package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// When an operand has the wrong type, the error in Lua 5.1 names the variable or field that the operand came from, if that can be
// determined from the preceding instructions. This file does the same.

// typeError raises the error for an operator that cannot be applied to a value, such as "attempt to index local 'x' (a
// nil value)". pickOperand takes the operator's instruction and returns the operand that holds v.
func (e *Engine) typeError(L *lua.LState, operation string, v lua.LValue, pickOperand func(inst vm.Instruction) (operand int, ok bool)) {
	if f := vm.StateOf(L).CurrentFrame.Parent; f != nil && !f.Function.IsG && f.PC > 0 {
		if operand, ok := pickOperand(f.Running()); ok && operand < vm.MaxRegisters {
			if name := e.variableOf(L, f.Function, f.PC-1, operand); name != "" {
				e.fail(L, "attempt to %s %s (a %s value)", operation, name, v.Type())
			}
		}
	}
	e.fail(L, "attempt to %s a %s value", operation, v.Type())
}

// firstOf and secondOf return the operands of a binary operator.
func firstOf(inst vm.Instruction) (int, bool)  { return inst.B(), true }
func secondOf(inst vm.Instruction) (int, bool) { return inst.C(), true }

// indexedOf returns the operand that an instruction indexes.
func indexedOf(inst vm.Instruction) (int, bool) {
	switch inst.Op() {
	case lua.OP_GETTABLE, lua.OP_GETTABLEKS, lua.OP_SELF:
		return inst.B(), true
	case lua.OP_SETTABLE, lua.OP_SETTABLEKS:
		return inst.A(), true
	}
	return 0, false
}

// calledOf returns the operand that an instruction calls.
func calledOf(inst vm.Instruction) (int, bool) {
	switch inst.Op() {
	case lua.OP_CALL, lua.OP_TAILCALL:
		return inst.A(), true
	}
	return 0, false
}

// variableOf describes the variable or field that the value of a register came from, such as "global 'x'", or
// returns "" if that is unknown. It searches backwards through the preceding instructions until it meets a jump, like getobjname in
// Lua.
func (e *Engine) variableOf(L *lua.LState, fn *lua.LFunction, pc, register int) string {
	e.countStepsLevel2(L, len(fn.Proto.DbgLocals)/visitedValuesPerStep)
	if name := localName(fn.Proto, pc, register); name != "" {
		return "local '" + name + "'"
	}
	code := fn.Proto.Code
	for pc--; pc >= 0; pc-- {
		if pc%visitedValuesPerStep == 0 { // the search may be long
			e.countStepsLevel2(L, 1)
		}
		inst := vm.Instruction(code[pc])
		op := inst.Op()
		switch {
		case op == lua.OP_JMP || op == lua.OP_FORLOOP || op == lua.OP_FORPREP || op == lua.OP_TFORLOOP:
			return ""
		case op == lua.OP_MOVEN && inst.A() <= register:
			return ""
		case inst.A() == register && setsA(op):
			return e.variableSetBy(L, fn, pc, inst)
		}
	}
	return ""
}

// localName returns the name of the local variable in a register at an instruction, or "".
func localName(p *lua.FunctionProto, pc, register int) string {
	for _, v := range p.DbgLocals {
		if v.StartPc <= pc && pc < v.EndPc {
			if register == 0 {
				return v.Name
			}
			register--
		}
	}
	return ""
}

// setsA reports whether an instruction changes its register A.
func setsA(op int) bool {
	switch op {
	case lua.OP_SETGLOBAL, lua.OP_SETUPVAL, lua.OP_SETTABLE, lua.OP_SETTABLEKS, lua.OP_EQ, lua.OP_LT, lua.OP_LE, lua.OP_TEST,
		lua.OP_RETURN, lua.OP_SETLIST, lua.OP_CLOSE, lua.OP_NOP:
		return false
	}
	return true
}

// variableSetBy is like variableOf, but for the instruction that has set the register.
func (e *Engine) variableSetBy(L *lua.LState, fn *lua.LFunction, pc int, inst vm.Instruction) string {
	key := func(at int) (string, bool) {
		if at >= len(fn.Proto.Constants) {
			return "", false
		}
		s, ok := fn.Proto.Constants[at].(lua.LString)
		return string(s), ok
	}
	kind, name, ok := "", "", false
	switch inst.Op() {
	case lua.OP_GETGLOBAL:
		kind = "global"
		name, ok = key(inst.Bx())
	case lua.OP_GETTABLE, lua.OP_GETTABLEKS:
		kind, name, ok = "field", "?", true
		if c := inst.C(); c >= vm.MaxRegisters {
			if text, isText := key(c - vm.MaxRegisters); isText {
				name = text
			}
		}
	case lua.OP_SELF:
		kind = "method"
		if c := inst.C(); c >= vm.MaxRegisters {
			name, ok = key(c - vm.MaxRegisters)
		}
	case lua.OP_GETUPVAL:
		if at := inst.B(); at < len(fn.Proto.DbgUpvalues) {
			kind = "upvalue"
			name = fn.Proto.DbgUpvalues[at]
			ok = true
		}
	case lua.OP_MOVE:
		if from := inst.B(); from < inst.A() {
			return e.variableOf(L, fn, pc, from)
		}
	}
	if !ok {
		return ""
	}
	return kind + " '" + name + "'"
}
