package vm

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// jumpBias is added to the distance of a jump in an instruction.
const jumpBias = 1<<17 - 1

// RunSimple executes instructions of the current call as long as they are simple, but at most limit of them, and returns how many
// it executed. An instruction is simple if it takes constant time with its operands, raises no error, calls nothing, and changes
// only registers. Afterwards, registers, top and PC are exactly as gopher-lua would leave them.
//
// In this file, a lua.LValue that is Go's nil (as opposed to lua.LNil) means that the instruction is not simple.
func (s *State) RunSimple(limit int64, numbers *Numbers) int64 {
	f, r := s.CurrentFrame, s.Registry
	p := f.Function.Proto
	regs := r.Array[f.LocalBase:]
	pc := f.PC
	left := limit
loop:
	for ; left > 0; left-- {
		inst := Instruction(p.Code[pc])
		op, a := inst.Op(), inst.A()
		if a+3 >= len(regs) { // the registry may have to grow
			break
		}
		var v lua.LValue // the result, to be stored in register a
		switch op {
		case lua.OP_MOVE:
			v = regs[inst.B()]
		case lua.OP_LOADK:
			v = p.Constants[inst.Bx()]
		case lua.OP_GETUPVAL:
			v = f.Function.Upvalues[inst.B()].Value()
		case lua.OP_GETGLOBAL:
			v = global(f.Function.Env, p.Constants[inst.Bx()])
		case lua.OP_GETTABLE, lua.OP_GETTABLEKS:
			v = element(op, regs[inst.B()], operand(p, regs, inst.C()))
		case lua.OP_ADD, lua.OP_SUB, lua.OP_MUL, lua.OP_DIV, lua.OP_MOD:
			x, ok1 := operand(p, regs, inst.B()).(lua.LNumber)
			y, ok2 := operand(p, regs, inst.C()).(lua.LNumber)
			if op == lua.OP_MOD {
				x = lua.LNumber(modulo(float64(x), float64(y)))
			}
			if z := calculate(op, x, y); ok1 && ok2 && !math.IsNaN(float64(z)) { // the bits of a NaN depend on the machine code
				v = numbers.Value(z + 0) // -0 becomes 0, as in gopher-lua
			}
		case lua.OP_JMP:
			pc += 1 + inst.Jump()
			continue
		case lua.OP_EQ, lua.OP_LT, lua.OP_LE:
			holds, ok := compare(op, operand(p, regs, inst.B()), operand(p, regs, inst.C()))
			if !ok {
				break loop
			}
			pc++
			if holds == (a == 0) { // the result differs from operand A, so skip the jump that follows
				pc++
			}
			continue
		case lua.OP_TEST:
			pc++
			if isTrue(regs[a]) == (inst.C() == 0) { // the value differs from operand C, so skip the jump that follows
				pc++
			}
			continue
		case lua.OP_FORLOOP:
			i, ok1 := regs[a].(lua.LNumber)
			last, ok2 := regs[a+1].(lua.LNumber)
			step, ok3 := regs[a+2].(lua.LNumber)
			i += step
			if ok1 && ok2 && ok3 && ((step > 0 && i <= last) || (step <= 0 && i >= last)) {
				v = numbers.Value(i + 0)
				regs[a] = v
				a += 3
				pc = pc + inst.Jump()
			}
		}
		if v == nil {
			break
		}
		regs[a] = v
		a += f.LocalBase
		if a >= r.Top {
			r.Top = a + 1
		}
		pc++
	}
	f.PC = pc
	return limit - left
}

// operand returns the value of the register or constant that an operand names.
func operand(p *lua.FunctionProto, regs []lua.LValue, n int) lua.LValue {
	if n >= MaxRegisters {
		return p.Constants[n-MaxRegisters]
	}
	return regs[n]
}

func isTrue(v lua.LValue) bool {
	if b, ok := v.(lua.LBool); ok {
		return bool(b)
	}
	return !IsNil(v)
}

// global returns the value of a global variable in env or, for a function library, in the table that env inherits from. It returns nil if
// the variable does not exist there.
func global(env *lua.LTable, key lua.LValue) lua.LValue {
	name, _ := key.(lua.LString)
	if mt, ok := env.Metatable.(*lua.LTable); ok && len(TableOf(env).keys) == 0 {
		env, ok = Field(mt, "__index").(*lua.LTable)
		if !ok {
			return nil
		}
	}
	return TableOf(env).strdict[string(name)]
}

// element returns object[key] if the key is short and the object is a table that inherits nothing.
func element(op int, object, key lua.LValue) lua.LValue {
	table, ok := object.(*lua.LTable)
	if !ok {
		return nil
	}
	if mt, ok := table.Metatable.(*lua.LTable); ok && len(TableOf(mt).keys) > 0 {
		return nil
	}
	switch name, isString := key.(lua.LString); {
	case isString && len(name) < LongString:
		return Field(table, string(name))
	case !isString && op == lua.OP_GETTABLE:
		return Get(table, key)
	}
	return nil
}

// calculate returns the result of an arithmetic instruction, except for MOD, where it returns x. The caller computes MOD itself, because
// that code would keep calculate from being inlined.
func calculate(op int, x, y lua.LNumber) lua.LNumber {
	switch op {
	case lua.OP_ADD:
		return x + y
	case lua.OP_SUB:
		return x - y
	case lua.OP_MUL:
		return lua.LNumber(float64(x * y)) // the conversion forbids fusing this with a later addition
	case lua.OP_DIV:
		return x / y
	}
	return x
}

// modulo returns x % y if y is positive and finite and the quotient is below 2^52, and otherwise NaN. It is much faster than
// math.Mod, and just as exact: the rounded quotient is correct or too large by one, and FMA rounds only its final result, the remainder,
// which is exactly representable.
func modulo(x, y float64) float64 {
	magnitude := math.Abs(x)
	if quotient := magnitude / y; y > 0 && quotient < 1<<52 {
		whole := float64(int64(quotient))
		r := math.FMA(-whole, y, magnitude)
		if r < 0 {
			r = math.FMA(1-whole, y, magnitude)
		}
		if x < 0 && r > 0 {
			return y - r
		}
		return r
	}
	return math.NaN()
}

// compare returns the result of a comparison, and whether the instruction is simple.
func compare(op int, x, y lua.LValue) (holds, simple bool) {
	switch x := x.(type) {
	case lua.LNumber:
		if y, ok := y.(lua.LNumber); ok {
			return (op != lua.OP_EQ && x < y) || (op != lua.OP_LT && x == y), true
		}
	case lua.LString:
		if len(x) >= LongString {
			return false, false
		}
	case lua.LBool, *lua.LNilType:
	default:
		return false, false
	}
	return x == y, op == lua.OP_EQ && y != nil
}
