package vm

import (
	"iter"

	lua "github.com/yuin/gopher-lua"
)

// MaxRegisters is the number of registers that an instruction can name.
const MaxRegisters = 256

// An Instruction is a word of compiled code.
type Instruction uint32

// NewInstruction returns the instruction with an opcode and the operands A and Bx.
func NewInstruction(op, a, bx int) Instruction { return Instruction(op<<26 | a<<18 | bx) }

// Running returns the instruction that a call of a Lua function is executing. The call must have begun.
func (f *Frame) Running() Instruction { return Instruction(f.Function.Proto.Code[f.PC-1]) }

// Op returns the opcode.
func (i Instruction) Op() int { return int(i >> 26) }

// A returns the first operand, which is usually the register of the result.
func (i Instruction) A() int { return int(i >> 18 & 0xff) }

// B returns the second operand.
func (i Instruction) B() int { return int(i & 0x1ff) }

// C returns the third operand.
func (i Instruction) C() int { return int(i >> 9 & 0x1ff) }

// Bx returns the long operand that takes the place of B and C.
func (i Instruction) Bx() int { return int(i & 0x3ffff) }

// Jump returns the distance of a jump, counted from the next instruction.
func (i Instruction) Jump() int { return i.Bx() - jumpBias }

// ConstantOf returns the constant of p that an operand names, or nil if it names a register.
func ConstantOf(p *lua.FunctionProto, operand int) lua.LValue {
	if operand < MaxRegisters {
		return nil
	}
	return p.Constants[operand-MaxRegisters]
}

// Inputs yields the registers that the instruction reads. It leaves out those that are only known at run time: the values up to the top
// of the registry, and the operands in the words that follow MOVEN and CLOSURE.
func (i Instruction) Inputs() iter.Seq[int] {
	return func(yield func(int) bool) {
		a, b, c := i.A(), i.B(), i.C()
		first, last := 0, -1
		operands := [2]int{MaxRegisters, MaxRegisters}
		switch i.Op() {
		case lua.OP_MOVE, lua.OP_MOVEN, lua.OP_UNM, lua.OP_NOT, lua.OP_LEN, lua.OP_TESTSET:
			operands[0] = b
		case lua.OP_SETGLOBAL, lua.OP_SETUPVAL, lua.OP_TEST:
			operands[0] = a
		case lua.OP_GETTABLE, lua.OP_GETTABLEKS, lua.OP_SELF, lua.OP_EQ, lua.OP_LT, lua.OP_LE,
			lua.OP_ADD, lua.OP_SUB, lua.OP_MUL, lua.OP_DIV, lua.OP_MOD, lua.OP_POW:
			operands = [2]int{b, c}
		case lua.OP_SETTABLE, lua.OP_SETTABLEKS:
			first, last = a, a
			operands = [2]int{b, c}
		case lua.OP_CONCAT:
			first, last = b, c
		case lua.OP_CALL, lua.OP_TAILCALL:
			first, last = a, a+max(b-1, 0)
		case lua.OP_RETURN:
			first, last = a, a+b-2
		case lua.OP_FORLOOP, lua.OP_FORPREP, lua.OP_TFORLOOP:
			first, last = a, a+2
		case lua.OP_SETLIST:
			first, last = a, a+b
		}
		for r := first; r <= min(last, MaxRegisters-1); r++ {
			if !yield(r) {
				return
			}
		}
		for _, r := range operands {
			if r < MaxRegisters && !yield(r) {
				return
			}
		}
	}
}

// Outputs returns the range of registers that the instruction may change. It is empty if last is less than first.
func (i Instruction) Outputs() (first, last int) {
	a := i.A()
	switch i.Op() {
	case lua.OP_SETGLOBAL, lua.OP_SETUPVAL, lua.OP_SETTABLE, lua.OP_SETTABLEKS, lua.OP_SETLIST, lua.OP_JMP, lua.OP_EQ, lua.OP_LT, lua.OP_LE,
		lua.OP_TEST, lua.OP_RETURN, lua.OP_CLOSE, lua.OP_NOP:
		return 0, -1
	case lua.OP_LOADNIL:
		return a, min(i.B(), MaxRegisters-1)
	case lua.OP_SELF:
		return a, min(a+1, MaxRegisters-1)
	case lua.OP_CALL, lua.OP_TAILCALL, lua.OP_VARARG, lua.OP_FORLOOP, lua.OP_TFORLOOP:
		return a, MaxRegisters - 1
	}
	return a, a
}
