package variables

import (
	"slices"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// A symbol is what the scanner knows about the value in a register. The zero symbol stands for an unknown value.
type symbol struct {
	value   lua.LValue // the value, if no call has changed the library; nil if unknown
	builtin string     // the name of a global or of one of its fields, such as "table.insert"
	from    Place      // the place from which it was read, if any
	at      int        // the instruction that has read it
	isUnset bool       // it is a parameter that is nil or false throughout the function
}

// A functionScanner reads the instructions of one function from first to last. It forgets what a register holds wherever paths join on
// which that may differ.
type functionScanner struct {
	*scanner
	node     *node
	code     *lua.FunctionProto
	upvalues []symbol
	pc       int

	registers []symbol
	setAt     []int       // by register: the instruction that has set it
	joins     map[int]int // for the target of forward jumps, the first of them
	read      map[Place]bool
	assigned  map[Place]bool
	deadAt    int // where code begins that a constant switches off, or 0

	outerGuard guard     // the guard under which the function is called
	regions    []*region // those that contain pc, innermost last

	loopParts
}

func (s *scanner) newFunction(n *node, code *lua.FunctionProto, upvalues []symbol, g guard) *functionScanner {
	size := int(code.NumUsedRegisters) + 1
	s.work += size + len(upvalues)
	return &functionScanner{scanner: s, node: n, code: code, upvalues: upvalues, outerGuard: g, pc: -1,
		registers: make([]symbol, size), setAt: make([]int, size), joins: map[int]int{}, read: map[Place]bool{}, assigned: map[Place]bool{}}
}

func (f *functionScanner) instruction(pc int) vm.Instruction {
	if pc >= len(f.code.Code) {
		return vm.NewInstruction(lua.OP_NOP, 0, 0)
	}
	return vm.Instruction(f.code.Code[pc])
}

// get returns the symbol of a register or a constant.
func (f *functionScanner) get(operand int) symbol {
	if operand < len(f.registers) {
		return f.registers[operand]
	}
	return symbol{value: vm.ConstantOf(f.code, operand)}
}

func (f *functionScanner) set(register int, s symbol) {
	if register < len(f.registers) {
		f.registers[register] = s
		f.setAt[register] = f.pc
	}
}

// tableIn returns the table of the library that a register holds, or nil.
func (f *functionScanner) tableIn(register int) *lua.LTable {
	if register >= len(f.registers) {
		return nil
	}
	if table, ok := f.registers[register].value.(*lua.LTable); ok && f.shared.HasTable(table) {
		return table
	}
	return nil
}

// placeIn returns the place that a table and an operand name.
func (f *functionScanner) placeIn(table *lua.LTable, key int) Place {
	if s := f.get(key); s.value != nil && s.value.Type() == lua.LTString && !vm.IsLong(s.value) && f.assignable[s.from] == nil {
		return Place{Table: table, Key: s.value}
	}
	return Place{Table: table}
}

func (f *functionScanner) scan() {
	for f.pc = 0; f.pc < len(f.code.Code) && f.isComplete(); f.pc++ {
		f.work++
		if _, isTarget := f.joins[f.pc]; f.pc == f.deadAt && f.pc > 0 && !isTarget {
			f.deadAt++
			continue
		}
		f.join()
		f.leaveRegions()
		inst := f.instruction(f.pc)
		result := f.interpret(inst)
		first, last := inst.Outputs()
		for r := first; r <= min(last, len(f.registers)-1); r++ {
			f.set(r, symbol{})
		}
		f.work += (min(last, len(f.registers)) - first) / 8
		f.finish(inst, result)
	}
}

// join forgets the registers that a jump to this instruction has skipped the assignment of.
func (f *functionScanner) join() {
	from, isTarget := f.joins[f.pc]
	if !isTarget {
		return
	}
	f.work += len(f.registers) / 8
	for r, at := range f.setAt {
		if at > from {
			f.registers[r] = symbol{}
		}
	}
}

// interpret records what an instruction does, and returns the symbols of its first two results.
func (f *functionScanner) interpret(inst vm.Instruction) (result [2]symbol) {
	switch inst.Op() {
	case lua.OP_MOVE, lua.OP_MOVEN:
		result[0] = f.get(inst.B())
	case lua.OP_LOADK:
		result[0].value = f.code.Constants[inst.Bx()]
	case lua.OP_LOADBOOL:
		if inst.C() == 0 && !f.isSkipped() {
			result[0].value = lua.LBool(inst.B() != 0)
		}
	case lua.OP_LOADNIL:
		result[0].value = lua.LNil
	case lua.OP_GETGLOBAL:
		result[0].builtin = f.code.Constants[inst.Bx()].String()
	case lua.OP_GETUPVAL:
		if u := f.upvalues[inst.B()]; u.from.Variable != nil {
			result[0] = f.readPlace(u.from)
		} else {
			result[0] = symbol{value: u.value, builtin: u.builtin}
		}
	case lua.OP_GETTABLE, lua.OP_GETTABLEKS, lua.OP_SELF:
		result = [2]symbol{f.index(inst), f.get(inst.B())}
	case lua.OP_LEN:
		if table := f.tableIn(inst.B()); table != nil {
			result[0] = f.readPlace(Place{Table: table})
			f.length = result[0]
		}
	case lua.OP_SETUPVAL:
		if p := f.upvalues[inst.B()].from; p.Variable != nil {
			f.assign(p, nil, f.get(inst.A()))
		}
	case lua.OP_SETTABLE, lua.OP_SETTABLEKS:
		f.store(inst)
	case lua.OP_CALL, lua.OP_TAILCALL:
		result[0] = f.call(inst)
	case lua.OP_CLOSURE:
		f.closure(inst)
	case lua.OP_NOT:
		if s := f.get(inst.B()); s.from != (Place{}) {
			result[0] = symbol{from: s.from, at: s.at}
		}
	case lua.OP_TEST, lua.OP_TESTSET, lua.OP_EQ, lua.OP_LT, lua.OP_LE:
		f.test(inst)
		f.skipDeadBranch(inst)
	case lua.OP_JMP:
		f.jump(inst)
		if inst.Jump() < 0 {
			f.endWhileLoop(f.pc + 1 + inst.Jump())
		}
	case lua.OP_FORPREP:
		f.beginNumericLoop(inst)
		f.jump(inst)
	case lua.OP_FORLOOP:
		f.endNumericLoop(f.pc+1+inst.Jump(), inst.A())
	case lua.OP_TFORLOOP:
		f.endGenericLoop(f.pc+2+f.instruction(f.pc+1).Jump(), inst.A())
	}
	return result
}

func (f *functionScanner) jump(inst vm.Instruction) {
	target := f.pc + 1 + inst.Jump()
	if _, known := f.joins[target]; target > f.pc && !known {
		f.joins[target] = f.pc
	}
}

// skipDeadBranch leaves out the code after "if DEBUG then" or "if not DEBUG then return end", if the variable never changes. The same goes for
// an optional parameter.
func (f *functionScanner) skipDeadBranch(inst vm.Instruction) {
	s := f.get(inst.A())
	isFixed := f.assignable != nil && s.from.Variable != nil && s.value != nil && f.assignable[s.from] == nil
	if inst.Op() != lua.OP_TEST || (!isFixed && !s.isUnset) {
		return
	}
	target := f.pc + 2 + f.instruction(f.pc+1).Jump()
	switch jumps := (isFixed && lua.LVAsBool(s.value)) == (inst.C() != 0); {
	case target <= f.pc+2:
	case jumps:
		f.deadAt = f.pc + 2
	case f.instruction(target-1).Op() == lua.OP_RETURN:
		f.deadAt = target
		f.pc++ // the jump
	}
}

// assignsRegister reports whether any instruction of the function changes a register.
func (f *functionScanner) assignsRegister(register int) bool {
	f.work += len(f.code.Code)
	return slices.ContainsFunc(f.code.Code, func(word uint32) bool {
		first, last := vm.Instruction(word).Outputs()
		return first <= register && register <= last
	})
}

// isSkipped reports whether the previous instruction jumps over this one, as it does when a comparison is turned into a value.
func (f *functionScanner) isSkipped() bool {
	previous := f.instruction(max(f.pc-1, 0))
	return previous.Op() == lua.OP_LOADBOOL && previous.C() != 0
}

// finish stores the results of an instruction, and skips the words that belong to it.
func (f *functionScanner) finish(inst vm.Instruction, result [2]symbol) {
	first, last := inst.Outputs()
	if first <= last {
		f.set(first, result[0])
	}
	switch inst.Op() {
	case lua.OP_SELF:
		f.set(first+1, result[1])
	case lua.OP_CLOSURE:
		f.pc += int(f.code.FunctionPrototypes[inst.Bx()].NumUpvalues)
	case lua.OP_SETLIST:
		if inst.C() == 0 { // the next word is a number
			f.pc++
		}
	}
}

// readPlace records a read, and returns its result.
func (f *functionScanner) readPlace(p Place) symbol {
	if f.assignable[p] != nil && !f.read[p] {
		f.read[p] = true
		f.node.reads = append(f.node.reads, p)
	}
	s := symbol{value: p.value(), from: p, at: f.pc}
	if _, ok := s.value.(*lua.LFunction); ok {
		f.follow(f.node, entry{value: s.value, guard: f.guard()})
	}
	return s
}

// index returns the result of an instruction that reads a key.
func (f *functionScanner) index(inst vm.Instruction) symbol {
	if object, key := f.get(inst.B()), f.get(inst.C()); object.builtin != "" && key.value != nil && len(object.builtin) < vm.LongString {
		if name, ok := key.value.(lua.LString); ok && len(name) < vm.LongString {
			return symbol{builtin: object.builtin + "." + string(name)}
		}
	}
	table := f.tableIn(inst.B())
	if table == nil {
		if inst.Op() == lua.OP_SELF {
			f.callMethod(f.get(inst.C()).value)
		}
		return symbol{}
	}
	p := f.placeIn(table, inst.C())
	if p.isComputed() {
		f.follow(f.node, entry{value: table})
	}
	return f.readPlace(p)
}

// store records an instruction that assigns a key.
func (f *functionScanner) store(inst vm.Instruction) {
	if f.get(inst.B()).value == indexKey {
		f.addClass(f.tableIn(inst.C()))
	}
	table := f.tableIn(inst.A())
	if table == nil {
		return
	}
	var key lua.LValue
	if f.originOf(inst.B()).Op() == lua.OP_LOADK { // a local variable may change in a loop, which the scanner does not notice
		key = f.get(inst.B()).value
	}
	f.assign(f.placeIn(table, inst.B()), key, f.get(inst.C()))
}

// originOf returns the instruction that has set a register, or one that does nothing if the operand is a constant.
func (f *functionScanner) originOf(operand int) vm.Instruction {
	if operand >= len(f.registers) || f.setAt[operand] < 0 {
		return f.instruction(len(f.code.Code))
	}
	return f.instruction(f.setAt[operand])
}

// assign records an assignment. key is the key if the source spells it out, and otherwise nil.
func (f *functionScanner) assign(p Place, key lua.LValue, s symbol) {
	isConstant := s.value != nil && !vm.IsLong(s.value) && f.assignable[s.from] == nil && (f.assignable != nil || s.from == Place{})
	restores := isConstant && (s.value == p.value() || (p.isComputed() && vm.IsNil(s.value)))
	if restores && f.assignable[p] != nil {
		f.node.restores[p] = true
		f.restorers[p] = append(f.restorers[p], f.node)
	}
	if restores && p.isComputed() {
		f.removal = symbol{value: p.Table, at: f.pc}
		return
	}
	if restores {
		f.restored[p] = f.restored[p] || !f.read[p]
		return
	}
	f.assigned[p] = true
	f.node.assigns = append(f.node.assigns, p)
	a := f.assignments[p]
	if a == nil {
		a = &assignments{number: len(f.order), guard: f.guard(), onlyUpdates: true}
		f.assignments[p] = a
		f.order = append(f.order, p)
	}
	if a.guard != f.guard() {
		a.guard = 0
	}
	a.onlyUpdates = a.onlyUpdates && f.read[p]
	if n, isNumber := key.(lua.LNumber); isNumber {
		a.indexes = append(a.indexes, n)
	} else {
		a.anyKey = true
	}
}

// call records a call that is passed tables of the library, and returns its result.
func (f *functionScanner) call(inst vm.Instruction) symbol {
	at, count := inst.A(), inst.B()-1 // the register of the function, and the number of arguments
	if inst.B() == 0 {
		count = vm.MaxRegisters
	}
	if f.get(at).builtin == "pcall" {
		at++
		count--
	}
	if count <= 0 {
		return symbol{}
	}
	callee, table := f.get(at), f.tableIn(at+1)
	if callee.builtin == "setmetatable" {
		f.addClass(f.tableIn(at + 2))
	}
	if callee.builtin == "type" && at == inst.A() { // a test of the result is a test of the argument
		s := f.get(at + 1)
		return symbol{from: s.from, at: s.at}
	}
	switch {
	case callee.builtin == "" || table == nil:
	case callee.builtin == "table.remove":
		f.assign(Place{Table: table}, nil, symbol{value: lua.LNil})
	case callee.builtin == "table.insert":
		f.readPlace(Place{Table: table})
		f.assign(Place{Table: table}, nil, symbol{})
	case callee.builtin == "rawset":
		f.assign(Place{Table: table}, nil, symbol{})
	case callee.builtin == "setmetatable":
		f.assign(MetatableOf(table), nil, symbol{})
	case at != inst.A(): // the first result is that of pcall
	case callee.builtin == "getmetatable":
		return f.readPlace(MetatableOf(table))
	case callee.builtin == "next", callee.builtin == "rawget":
		return f.readPlace(Place{Table: table})
	case callee.builtin == "pairs", callee.builtin == "ipairs":
		f.traversal = symbol{value: table, builtin: callee.builtin, at: f.pc}
	}
	if _, isFunction := callee.value.(*lua.LFunction); isFunction {
		e := entry{value: callee.value, guard: f.guard()}
		for i := range min(len(e.arguments), count) {
			e.arguments[i] = f.tableIn(at + 1 + i)
		}
		if e.arguments != (entry{}).arguments {
			for i := range e.unset {
				e.unset[i] = i >= count || f.isUnset(at+1+i)
			}
		}
		f.follow(f.node, e)
	}
	return symbol{}
}

// isUnset reports whether an argument is sure to be nil or false.
func (f *functionScanner) isUnset(register int) bool {
	op := f.originOf(register).Op()
	isLiteral := op == lua.OP_LOADNIL || op == lua.OP_LOADBOOL
	return register < len(f.registers) && (f.registers[register].isUnset || (isLiteral && lua.LVIsFalse(f.registers[register].value)))
}

// closure reads a function that this one creates, as if it were called at once.
func (f *functionScanner) closure(inst vm.Instruction) {
	code := f.code.FunctionPrototypes[inst.Bx()]
	upvalues := make([]symbol, code.NumUpvalues)
	for i := range upvalues {
		if capture := f.instruction(f.pc + 1 + i); capture.Op() == lua.OP_GETUPVAL {
			upvalues[i] = f.upvalues[capture.B()]
		} else if table := f.tableIn(capture.B()); table != nil {
			upvalues[i].value = table
		}
	}
	f.newFunction(f.node, code, upvalues, f.guard()).scan()
}
