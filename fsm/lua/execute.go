package lua

import (
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// mainLoop replaces the main loop of gopher-lua. It runs until the call in the frame base returns or the thread yields. Simple
// instructions run in package vm, which checks only the step limit. Every other instruction is counted and then executed.
func (t *thread) mainLoop(L *lua.LState, base *vm.Frame) {
	e, state := t.engine, t.inside
	if state.CurrentFrame.Function.IsG {
		t.callGo(L, base)
		return
	}
	var inst vm.Instruction // the last instruction that this loop fetched
	for {
		f := state.CurrentFrame
		// A function is being entered, unless a jump has led back to its first instruction.
		if f.PC == 0 && inst.Op() != lua.OP_JMP {
			t.countArgTable(f)
		}
		isTraced := e.trace.NeedsSteps()
		if e.steps > e.checkpoint && t.depth() <= maxCalls && cap(state.Registry.Array) <= t.countedRegisters && !t.singleStep && !isTraced {
			e.steps -= state.RunSimple(e.steps-e.checkpoint, &t.numbers)
		}
		f.PC++
		inst = f.Running()
		if isTraced {
			t.traceStep()
		}
		t.count(f, inst)
		if !t.execute(f, inst) && vm.Execute(L, inst, base) {
			return
		}
	}
}

// execute executes an instruction if it cannot be left to gopher-lua, and reports whether it did. gopher-lua knows nothing about the small
// tables of package vm or about the journal, its operator ^ is not portable, and it copies long strings in one piece.
func (t *thread) execute(f *vm.Frame, inst vm.Instruction) bool {
	e := t.engine
	L := t.L
	a := f.LocalBase + inst.A()
	switch inst.Op() {
	case lua.OP_GETTABLE, lua.OP_GETTABLEKS, lua.OP_SELF:
		object := t.register(f, inst.B())
		vm.Store(L, a, e.index(L, object, t.operand(f, inst.C())))
		if inst.Op() == lua.OP_SELF {
			vm.Store(L, a+1, object)
		}
		return true
	case lua.OP_SETTABLE, lua.OP_SETTABLEKS:
		e.assign(L, t.register(f, inst.A()), t.operand(f, inst.B()), t.operand(f, inst.C()))
		return true
	case lua.OP_NEWTABLE:
		vm.Store(L, a, vm.NewTable(inst.B(), inst.C()))
		return true
	case lua.OP_CONCAT:
		return t.concat(f, inst)
	case lua.OP_POW:
		return t.power(f, inst)
	case lua.OP_SETUPVAL:
		u := f.Function.Upvalues[inst.B()]
		e.trace.Assign(u, t.register(f, inst.A()))
		e.countTrace(L)
		e.journal.BeforeAssignment(u)
	case lua.OP_SETLIST:
		t.prepareList(f, inst)
	}
	return false
}

// prepareList prepares a table for gopher-lua, which is about to store a block of values from a table constructor in it.
func (t *thread) prepareList(f *vm.Frame, inst vm.Instruction) {
	table, ok := t.register(f, inst.A()).(*lua.LTable)
	if !ok {
		return
	}
	t.engine.journal.BeforeChange(table)
	block := inst.C()
	if block == 0 { // a very long constructor: the block number is in the next word, and is wrong if compiled without Limits.Large
		vm.Index(table)
		block = int(f.Function.Proto.Code[f.PC])
	}
	end := (block-1)*lua.FieldsPerFlush + t.listLength(f, inst)
	if t.engine.limits.Large && end < maxArrayIndex {
		vm.Extend(table, end)
	}
}

// concat executes the operator .. if all operands are strings, and reports whether it did.
func (t *thread) concat(f *vm.Frame, inst vm.Instruction) bool {
	values := t.inside.Registry.Array[f.LocalBase:][inst.B() : inst.C()+1]
	size := 0
	for _, v := range values {
		s, ok := v.(lua.LString)
		if !ok {
			return false
		}
		size += len(s)
	}
	text := bigcopy.Reserve(size)
	for _, v := range values {
		text = bigcopy.Append(text, string(v.(lua.LString)))
	}
	vm.Store(t.L, f.LocalBase+inst.A(), lua.LString(vm.StringOf(text)))
	return true
}

// index returns object[key]. It needs no check for values that cannot be indexed, because their __index metamethod raises the error
// (operators.go).
func (e *Engine) index(L *lua.LState, object, key lua.LValue) lua.LValue {
	for range lua.MaxTableGetLoop {
		if table, ok := object.(*lua.LTable); ok {
			if e.trace != nil {
				e.trace.Index(table, key)
				e.countTrace(L)
			}
			if v := vm.Get(table, key); !vm.IsNil(v) {
				return v
			}
		}
		handler := L.GetMetaField(object, "__index")
		switch handler.Type() {
		case lua.LTNil:
			return lua.LNil
		case lua.LTFunction:
			callValue(L, handler, 1, object, key)
			v := L.Get(-1)
			L.Pop(1)
			return v
		default:
			object = handler
		}
	}
	L.RaiseError("too many recursions in gettable")
	return nil
}

// assign executes object[key] = value, after beforeAssignment has counted it.
func (e *Engine) assign(L *lua.LState, object, key, value lua.LValue) {
	for i := range lua.MaxTableGetLoop {
		table, ok := object.(*lua.LTable)
		if ok && i > 0 && e.limits.Large {
			e.beforeAssignment(L, table, key, value)
		}
		if ok && vm.IsNil(table.Metatable) {
			e.store(L, table, key, value)
			return
		}
		handler := L.GetMetaField(object, "__newindex")
		if ok && (vm.IsNil(handler) || !vm.IsNil(vm.Get(table, key))) {
			if e.isReadOnly(table) { // without Limits.Large it can be changed as another table's __newindex; undo that after the run
				e.journal.Save(table)
			}
			e.store(L, table, key, value)
			return
		}
		if handler.Type() == lua.LTFunction {
			callValue(L, handler, 0, object, key, value)
			return
		}
		object = handler
	}
	L.RaiseError("too many recursions in settable")
}

// store sets the value of a key, without using the metatable and without counting.
func (e *Engine) store(L *lua.LState, table *lua.LTable, key, value lua.LValue) {
	if n, _ := key.(lua.LNumber); math.IsNaN(float64(n)) {
		L.RaiseError("table index is NaN")
	} else if vm.IsNil(key) {
		L.RaiseError("table index is nil")
	}
	if e.trace != nil {
		e.trace.Store(table, key, value)
		e.countTrace(L)
	}
	e.journal.BeforeChange(table)
	rawSet(table, key, value, e.limits.Large)
}

// rawSet sets the value of a key that may be a number. large is Limits.Large.
func rawSet(table *lua.LTable, key, value lua.LValue, large bool) {
	if large {
		vm.Put(table, key, value)
	} else {
		vm.Set(table, key, value)
	}
}

// addElement stores element i of a new sequence, after all earlier ones. large is Limits.Large.
func addElement(table *lua.LTable, i int, v lua.LValue, large bool) {
	inner := vm.TableOf(table)
	switch {
	case large:
		inner.Array = vm.Append(inner.Array, v)
	case i < maxArrayIndex:
		table.RawSetInt(i, v)
	default:
		vm.Set(table, lua.LNumber(i), v)
	}
}
