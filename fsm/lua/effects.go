package lua

import (
	"slices"

	lua "github.com/yuin/gopher-lua"
)

// effects says what the code of a function, including the functions inside it, may change.
type effects struct {
	assigns     []bool       // by upvalue: the code may assign it
	stores      bool         // the code may change a table
	storesInOld bool         // the code may change a table other than those that it has just made for a local variable or an expression
	names       []lua.LValue // the string constants of the function itself, which include the names of the fields that it uses
}

// effectScanner finds the effects of compiled code. The zero value is ready for use.
type effectScanner struct {
	known        map[*lua.FunctionProto]*effects
	instructions int // how many it has read
}

// effectsOf returns the effects of p. It reads each function only once.
func (s *effectScanner) effectsOf(p *lua.FunctionProto) *effects {
	if known := s.known[p]; known != nil {
		return known
	}
	if s.known == nil {
		s.known = map[*lua.FunctionProto]*effects{}
	}
	found := &effects{assigns: make([]bool, p.NumUpvalues)}
	s.known[p] = found
	s.instructions += len(p.Code)
	for _, constant := range p.Constants {
		if constant.Type() == lua.LTString {
			found.names = append(found.names, constant)
		}
	}

	var isNew [256]bool // by register: it holds a table that this code has made
	previous := lua.OP_NOP
	for pc := 0; pc < len(p.Code); pc++ {
		inst := p.Code[pc]
		a := operandA(inst)
		switch opcode(inst) {
		case lua.OP_NEWTABLE:
			isNew[a] = previous != lua.OP_JMP // after a jump it may be skipped, as in "old or {}"
		case lua.OP_SETTABLE, lua.OP_SETTABLEKS:
			found.stores = true
			found.storesInOld = found.storesInOld || !isNew[a]
		case lua.OP_SETUPVAL:
			found.assigns[operandB(inst)] = true
		case lua.OP_GETGLOBAL:
			isNew[a] = false
			if changesTables(p.Constants[operandBx(inst)].String()) {
				found.stores = true
				found.storesInOld = true
			}
		case lua.OP_CLOSURE:
			isNew[a] = false
			inner := s.effectsOf(p.FunctionPrototypes[operandBx(inst)])
			found.include(inner, p.Code[pc+1:])
			pc += len(inner.assigns)
		case lua.OP_SETLIST:
			if operandC(inst) == 0 { // the next word is a number
				pc++
			}
		case lua.OP_CALL, lua.OP_VARARG, lua.OP_SELF, lua.OP_TFORLOOP, lua.OP_LOADNIL:
			clear(isNew[a:])
		case lua.OP_JMP, lua.OP_NOP, lua.OP_EQ, lua.OP_LT, lua.OP_LE, lua.OP_TEST, lua.OP_CLOSE, lua.OP_RETURN: // they set no register
		default:
			isNew[a] = false
		}
		previous = opcode(inst)
	}
	return found
}

// include adds the effects of an inner function. captures begins with the instructions that say where its upvalues come from.
func (f *effects) include(inner *effects, captures []uint32) {
	f.stores = f.stores || inner.stores
	f.storesInOld = f.storesInOld || inner.storesInOld
	for i, assigns := range inner.assigns {
		if assigns && opcode(captures[i]) == lua.OP_GETUPVAL {
			f.assigns[operandB(captures[i])] = true
		}
	}
}

// changesTables reports whether a global variable gives access to built-in functions that can change a table.
func changesTables(global string) bool {
	return slices.Contains([]string{"table", "rawset", "setmetatable", "load", "loadstring", "_G"}, global)
}
