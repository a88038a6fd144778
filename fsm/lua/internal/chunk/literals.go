package chunk

import (
	"fmt"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// Literals are strings and numbers that are hidden from the compiler. In place of each literal, the compiler sees the same global variable,
// with a fake line number that identifies the literal. Restore turns each instruction that reads this variable into one that loads the
// constant.
type Literals []literal

type literal struct {
	value lua.LValue
	line  int
}

const (
	placeholder  = "(literal)" // not a valid identifier, so no script can use this name
	firstLine    = 1 << 30     // first line number of hidden literals
	maxConstants = 1<<18 - 1   // per function, as in Lua
)

// Hide replaces an expression with the placeholder variable if it is a string literal, or a number that strconv.ParseFloat accepts.
func (l *Literals) Hide(e *ast.Expr) {
	var value lua.LValue
	switch e := (*e).(type) {
	case *ast.StringExpr:
		value = lua.LString(e.Value)
	case *ast.NumberExpr:
		if f, err := strconv.ParseFloat(e.Value, 64); err == nil {
			value = lua.LNumber(f)
		}
	}
	if value == nil {
		return
	}
	variable := &ast.IdentExpr{Value: placeholder}
	variable.SetLine(firstLine + len(*l))
	variable.SetLastLine((*e).LastLine())
	*l = append(*l, literal{value, (*e).Line()})
	*e = variable
}

// Line converts a line number that the compiler reports, which may be fake, to the real line number in the source.
func (l Literals) Line(line int) int {
	if line >= firstLine {
		return l[line-firstLine].line
	}
	return line
}

// Restore puts the literals into a compiled function, but not into the functions inside it.
func (l Literals) Restore(p *lua.FunctionProto) error {
	indexes := map[lua.LValue]int{}
	for pc, word := range p.Code {
		inst := vm.Instruction(word)
		line := p.DbgSourcePositions[pc]
		p.DbgSourcePositions[pc] = l.Line(line)
		if line < firstLine || inst.Op() != lua.OP_GETGLOBAL {
			continue
		}
		value := l[line-firstLine].value
		index, known := indexes[value]
		if !known {
			index = len(p.Constants)
			if index > maxConstants {
				return fmt.Errorf("function has more than %d constants at line %d", maxConstants, l.Line(line))
			}
			indexes[value] = index
			p.Constants = append(p.Constants, value)
		}
		p.Code[pc] = uint32(vm.NewInstruction(lua.OP_LOADK, inst.A(), index))
	}
	return nil
}
