package chunk

import (
	"slices"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

const (
	// MaxJump is the longest distance of a jump, and the largest number of jump targets in a function. The compiler does not check the
	// number of targets, and checks the distance only for some jumps.
	MaxJump = 1<<17 - 1

	// ShortTable is the largest number of fields for which the compiler generates correct code for a table constructor. That code stores
	// the fields in numbered blocks, one per SETLIST instruction, and the instruction has room for block numbers up to 511.
	ShortTable = 511 * blockFields

	blockFields = 50
)

// Functions returns a function and all functions inside it.
func Functions(p *lua.FunctionProto) []*lua.FunctionProto {
	all := []*lua.FunctionProto{p}
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].FunctionPrototypes...)
	}
	return all
}

// Compact frees the unused capacity of the slices in a compiled function, which is 16 KB for a small function.
func Compact(p *lua.FunctionProto) {
	p.Code = exact(p.Code)
	p.Constants = exact(p.Constants)
	p.FunctionPrototypes = exact(p.FunctionPrototypes)
	p.DbgSourcePositions = exact(p.DbgSourcePositions)
	p.DbgLocals = exact(p.DbgLocals)
	p.DbgCalls = exact(p.DbgCalls)
	p.DbgUpvalues = exact(p.DbgUpvalues)
}

func exact[T any](s []T) []T { return append([]T(nil), s...) }

// PrepareLongTables prepares the body of a function for NumberBlocks, by declaring a dummy variable that occupies register 0. The compiler
// mistakes the word that holds a block number for a move to register 0, and may optimize it away if no variable occupies that register.
func PrepareLongTables(body []ast.Stmt) []ast.Stmt {
	return slices.Insert(body, 0, ast.Stmt(&ast.LocalAssignStmt{Names: []string{"(table)"}}))
}

// NumberBlocks repairs the constructors with more than ShortTable fields in a function. A block number that does not fit into the SETLIST
// instruction belongs in the next word of the code, but the compiler writes 0 there.
func NumberBlocks(p *lua.FunctionProto) {
	var lastBlock [vm.MaxRegisters]uint32 // the last block number, indexed by the register that holds the table
	for pc, word := range p.Code {
		inst := vm.Instruction(word)
		if inst.Op() != lua.OP_SETLIST {
			continue
		}
		table := inst.A()
		before := vm.Instruction(p.Code[pc-1])
		setsKey := before.Op() == lua.OP_SETTABLE || before.Op() == lua.OP_SETTABLEKS
		afterKey := setsKey && before.A() == table
		switch block := inst.C(); {
		case block != 0:
			lastBlock[table] = uint32(block)
		case afterKey && inst.B() == blockFields: // the compiler stores the last block again, from registers that may have changed
			p.Code[pc] = uint32(vm.NewInstruction(lua.OP_NOP, 0, 0))
			p.Code[pc+1] = uint32(vm.NewInstruction(lua.OP_NOP, 0, 0))
		default:
			lastBlock[table]++
			p.Code[pc+1] = lastBlock[table]
		}
	}
}
