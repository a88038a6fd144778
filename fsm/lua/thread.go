package lua

import (
	"slices"
	"time"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// thread is the main thread or a coroutine. It counts and checks instructions before they are executed. It also implements context.Context,
// so that it can be stored in its lua.LState, where Go functions find it with threadOf.
type thread struct {
	engine           *Engine
	L                *lua.LState
	inside           *vm.State
	callsBelow       int // open calls of the threads that wait for this one
	countedRegisters int // size of the registry (the value stack) whose memory has been counted

	numbers    vm.Numbers
	callGo     func(*lua.LState, *vm.Frame) // gopher-lua's main loop, used when the current call is to a Go function
	singleStep bool                         // never call vm.State.RunSimple; tests compare both modes
}

// newThread makes L a thread of the Engine.
func (e *Engine) newThread(L *lua.LState) *thread {
	t := &thread{engine: e, L: L, inside: vm.StateOf(L)}
	t.countedRegisters = cap(t.inside.Registry.Array)
	t.callGo = t.inside.MainLoop
	t.attach()
	return t
}

// attach sets the context and the main loop of the thread's lua.LState.
func (t *thread) attach() {
	t.L.SetContext(t)
	t.inside.MainLoop = t.mainLoop
}

// threadOf returns the thread that runs on L.
func threadOf(L *lua.LState) *thread { return L.Context().(*thread) }

// Deadline reports that there is no deadline.
func (t *thread) Deadline() (time.Time, bool) { return time.Time{}, false }

// Done returns nil.
func (t *thread) Done() <-chan struct{} { return nil }

// Err returns nil.
func (t *thread) Err() error { return nil }

// Value returns nil.
func (t *thread) Value(any) any { return nil }

// depth returns the number of open calls, including those of threads that wait for this one.
func (t *thread) depth() int { return t.callsBelow + t.inside.CurrentFrame.Index }

// count counts the cost of an instruction before it runs. It is called for each instruction that vm.State.RunSimple does not execute. It
// raises an error if the script must not continue.
func (t *thread) count(f *vm.Frame, inst vm.Instruction) {
	e := t.engine
	e.steps--
	if e.steps < e.checkpoint {
		e.checkpointReached(t.L)
	}
	e.temporaryBytes = 0
	if len(e.newTables) > 0 {
		e.newTables = e.newTables[:0]
	}
	if t.callsBelow+f.Index > maxCalls {
		t.L.RaiseError("stack overflow")
	}
	if n := cap(t.inside.Registry.Array); n > t.countedRegisters {
		t.registryGrown(n)
	}
	switch inst.Op() {
	case lua.OP_SETTABLE, lua.OP_SETTABLEKS:
		t.beforeSetTable(f, inst)
	case lua.OP_GETTABLE, lua.OP_GETTABLEKS, lua.OP_SELF:
		if key := t.operand(f, inst.C()); vm.IsLong(key) || e.metatables > uncountedMetatables {
			if table, ok := t.register(f, inst.B()).(*lua.LTable); ok {
				e.countLookup(t.L, table, key, "__index")
			}
		}
	case lua.OP_EQ:
		if a := t.operand(f, inst.B()); vm.IsLong(a) {
			e.countEquality(t.L, a, t.operand(f, inst.C()))
		}
	case lua.OP_LT, lua.OP_LE:
		if a := t.operand(f, inst.B()); vm.IsLong(a) {
			e.countOrdering(t.L, a, t.operand(f, inst.C()))
		}
	case lua.OP_MOD:
		t.beforeModulo(f, inst)
	case lua.OP_FORPREP:
		t.beforeLoop(f, inst)
	case lua.OP_LEN:
		t.beforeLength(f, inst)
	case lua.OP_SETGLOBAL:
		e.beforeAssignment(t.L, f.Function.Env, f.Function.Proto.Constants[inst.Bx()], t.register(f, inst.A()))
	case lua.OP_NEWTABLE:
		e.countMemory(t.L, e.newTableBytes(inst.B(), inst.C()))
	case lua.OP_CONCAT:
		t.beforeConcat(f, inst)
	case lua.OP_SETLIST:
		t.beforeSetList(f, inst)
	case lua.OP_MOVEN:
		e.countStepsLevel1(t.L, inst.C()/movedValuesPerStep)
	case lua.OP_LOADNIL:
		e.countStepsLevel1(t.L, inst.B()/movedValuesPerStep)
	case lua.OP_CLOSURE:
		e.countMemory(t.L, closureSize)
		e.countUpvalues(t)
	case lua.OP_CLOSE:
		e.countUpvalues(t)
	case lua.OP_CALL, lua.OP_TAILCALL, lua.OP_RETURN:
		if inst.B() == 0 { // the instruction passes all values up to the top of the registry
			t.countValues(t.inside.Registry.Top - f.LocalBase)
		}
		if inst.Op() != lua.OP_RETURN {
			if fn, ok := t.register(f, inst.A()).(*lua.LFunction); ok && !fn.IsG && fn.Proto.NumUsedRegisters >= minCountedRegisters {
				e.countStepsLevel1(t.L, int(fn.Proto.NumUsedRegisters)/movedValuesPerStep)
			}
		}
		if inst.Op() != lua.OP_CALL && t.inside.Upvalues != nil {
			e.countUpvalues(t)
		}
	case lua.OP_VARARG:
		e.countSteps(t.L, f.NArgs/valuesPerStep)
	}
}

// countArgTable is called when a call begins. For a variadic function that does not use "...", gopher-lua has just created the table
// "arg", whose memory must be counted.
func (t *thread) countArgTable(f *vm.Frame) {
	if e := t.engine; f.Function.Proto.IsVarArg&lua.VarArgNeedsArg != 0 && e.limits.Large {
		e.countMemory(t.L, e.newTableBytes(0, 1)+f.NArgs*valueSize)
	}
}

// registryGrown counts the memory of the registry after it was enlarged.
func (t *thread) registryGrown(size int) {
	added := size - t.countedRegisters
	t.countedRegisters = size
	t.engine.countMemory(t.L, added*valueSize)
	t.engine.countStepsLevel2(t.L, size*valueSize/bytesPerStep) // all values are copied
}

// beforeSetTable counts the steps and the memory of an assignment to a field.
func (t *thread) beforeSetTable(f *vm.Frame, inst vm.Instruction) {
	if table, ok := t.register(f, inst.A()).(*lua.LTable); ok {
		e := t.engine
		key := t.operand(f, inst.B())
		if vm.IsLong(key) || e.metatables > uncountedMetatables {
			e.countLookup(t.L, table, key, "__newindex")
		}
		e.beforeAssignment(t.L, table, key, t.operand(f, inst.C()))
	}
}

// beforeLoop converts the initial value, the limit and the step of a numeric for loop if they are strings that contain numbers, because
// gopher-lua rejects all strings there. It does nothing without Limits.Lenient.
func (t *thread) beforeLoop(f *vm.Frame, inst vm.Instruction) {
	first := f.LocalBase + inst.A()
	for i := first; i < first+3 && t.engine.limits.Lenient; i++ {
		if s, ok := t.inside.Registry.Array[i].(lua.LString); ok {
			if n, ok := t.engine.numberOf(t.L, s); ok {
				t.inside.Registry.Array[i] = lua.LNumber(n)
			}
		}
	}
}

// beforeLength counts the steps of #t.
func (t *thread) beforeLength(f *vm.Frame, inst vm.Instruction) {
	if table, ok := t.register(f, inst.B()).(*lua.LTable); ok && t.engine.limits.CountAll {
		t.engine.length(t.L, table)
	}
}

// beforeSetList counts the values that a table constructor adds.
func (t *thread) beforeSetList(f *vm.Frame, inst vm.Instruction) {
	n := t.listLength(f, inst)
	t.engine.countMemory(t.L, 2*valueSize*n)
	t.engine.countSteps(t.L, n)
}

// listLength returns the number of values that a SETLIST instruction stores.
func (t *thread) listLength(f *vm.Frame, inst vm.Instruction) int {
	if n := inst.B(); n > 0 {
		return n
	}
	return t.inside.Registry.Top - f.LocalBase - inst.A() - 1
}

// countValues counts the steps of a call or return that passes n values.
func (t *thread) countValues(n int) {
	t.engine.countSteps(t.L, n/valuesPerStep)
	t.engine.countStepsLevel1(t.L, n/movedValuesPerStep)
}

// beforeModulo counts the steps of the operator %.
func (t *thread) beforeModulo(f *vm.Frame, inst vm.Instruction) {
	if a, ok := t.operand(f, inst.B()).(lua.LNumber); ok {
		if b, ok := t.operand(f, inst.C()).(lua.LNumber); ok {
			t.engine.countModulo(t.L, float64(a), float64(b))
		}
	}
}

// register returns the value of a register of a call.
func (t *thread) register(f *vm.Frame, n int) lua.LValue {
	return t.inside.Registry.Array[f.LocalBase+n]
}

// operand returns the value of a register or of a constant.
func (t *thread) operand(f *vm.Frame, n int) lua.LValue {
	if n >= vm.MaxRegisters {
		return f.Function.Proto.Constants[n-vm.MaxRegisters]
	}
	return t.inside.Registry.Array[f.LocalBase+n]
}

// beforeConcat counts the string that the operator .. creates. If all operands are strings or numbers, it replaces the numbers with their
// text in Lua's format, since gopher-lua formats them differently.
func (t *thread) beforeConcat(f *vm.Frame, inst vm.Instruction) {
	from := f.LocalBase + inst.B()
	to := f.LocalBase + inst.C()
	size, plain := 0, true
	values := t.inside.Registry.Array[from : to+1]
	for _, v := range values {
		switch v := v.(type) {
		case lua.LString:
			size += len(v)
		case lua.LNumber:
			size += numberSize
		default:
			plain = false
		}
	}
	t.engine.countMemory(t.L, size+stringSize)
	t.engine.countSteps(t.L, size/bytesPerStep)
	t.engine.countStepsLevel1(t.L, len(values)/movedValuesPerStep)
	if !plain {
		if len(values) > 2 && t.engine.limits.CountRest {
			t.concatMixed(from, to)
		}
		return
	}
	for i, v := range values {
		if n, ok := v.(lua.LNumber); ok {
			t.engine.countStepsLevel1(t.L, stepsOfNumber/2)
			values[i] = lua.LString(formatNumber(float64(n)))
		}
	}
}

// concatMixed concatenates a range of registers, not all of which are strings or numbers. It does what the
// interpreter would do: it begins with the last value and calls __concat whenever one of two operands is neither a string nor a number. But
// the interpreter would not count the cost of copying the strings that __concat returns. So concatMixed writes the result to the last
// register, and fills the other registers with concatIdentity. When the interpreter then executes the instruction, the result stays the
// same.
func (t *thread) concatMixed(from, to int) {
	e, L := t.engine, t.L
	result := t.inside.Registry.Array[to]
	for i := to - 1; i >= from; i-- {
		e.countSteps(L, stepsOfCall)
		value := t.inside.Registry.Array[i]
		a, isText := textOf(value)
		if b, ok := textOf(result); ok && isText {
			e.countString(L, len(a)+len(b))
			result = lua.LString(vm.Join(a, b))
			continue
		}
		join := L.GetMetaField(value, "__concat")
		if join == lua.LNil {
			join = L.GetMetaField(result, "__concat")
		}
		if _, ok := join.(*lua.LFunction); !ok {
			e.fail(L, "attempt to concatenate a table value")
		}
		e.call(L, join, 1, value, result)
		result = L.Get(-1)
		L.Pop(1)
	}
	for i := from; i < to; i++ {
		t.inside.Registry.Array[i] = e.concatIdentity
	}
	t.inside.Registry.Array[to] = result
}

// beforeAssignment checks that a table may be changed, and counts the memory of a new key.
func (e *Engine) beforeAssignment(L *lua.LState, table *lua.LTable, key, value lua.LValue) {
	if e.isReadOnly(table) {
		e.fail(L, errReadOnly)
	}
	switch {
	case vm.IsNil(value):
	case e.limits.Large:
		bytes, steps := keyCost(table, key)
		e.countMemory(L, bytes)
		e.countSteps(L, steps)
	default:
		e.countKey(L, table, key)
	}
}

// keyCost returns the cost of adding a key to a table, by the rules of Limits.Large. The cost is 0 if the table already has the key.
func keyCost(table *lua.LTable, key lua.LValue) (bytes, steps int) {
	fields := vm.TableOf(table)
	if k, ok := key.(lua.LNumber); ok {
		if n := vm.Growth(table, k); n > 0 || fields.InArray(k) {
			return 2 * valueSize * n, n
		}
	}
	switch {
	case !vm.IsNil(vm.Get(table, key)):
		return 0, 0
	case fields.Indexed():
		bytes = entrySize
	case fields.Keys() < vm.SmallKeys && !vm.IsLong(key):
		bytes = smallEntrySize
	default:
		bytes = hashSize + entrySize*(fields.Keys()+1)
	}
	name, _ := key.(lua.LString)
	return bytes + len(name), stepsOfKey + len(name)/bytesPerStep
}

// countKey counts the memory and steps of adding a key, if the table does not have it yet. It is used when Limits.Large is not set.
func (e *Engine) countKey(L *lua.LState, table *lua.LTable, key lua.LValue) {
	fields := vm.TableOf(table)
	switch k := key.(type) {
	case lua.LString:
		if vm.IsNil(vm.Field(table, string(k))) {
			e.countMemory(L, entrySize+len(k))
			e.countNewKey(L, fields, len(k))
		}
	case lua.LNumber:
		i := int(k)
		switch n := len(fields.Array); {
		case lua.LNumber(i) != k || i < 1 || i >= maxArrayIndex:
			if vm.IsNil(vm.Get(table, key)) {
				if i == maxArrayIndex && n == maxArrayIndex-1 {
					e.fail(L, "table overflow")
				}
				e.countMemory(L, entrySize)
				e.countNewKey(L, fields, 0)
			}
		case i > n:
			e.journal.BeforeChange(table)
			if fields.Array == nil && e.limits.CountAll {
				fields.Array = make([]lua.LValue, 0, 4) // the interpreter would allocate room for 32 values
			}
			e.countMemory(L, 2*valueSize*(i-n))
			e.countSteps(L, (i-n)/valuesPerStep)
			if i > n+1 {
				e.countStepsLevel2(L, 2*valueSize*(i-n)/bytesPerStep)
				if e.limits.CountAll && table.Metatable == lua.LNil { // with a metatable, __newindex may store the value elsewhere
					fields.Array = slices.Grow(fields.Array, i-n) // otherwise the interpreter copies the array repeatedly
				}
			}
		}
	default:
		if vm.IsNil(vm.Get(table, key)) {
			e.countMemory(L, entrySize)
			e.countNewKey(L, fields, 0)
		}
	}
}

// countNewKey counts the steps of adding a key of n bytes to the hash part of a table, and the memory of the hash part if this is its
// first key.
func (e *Engine) countNewKey(L *lua.LState, fields *vm.Table, n int) {
	if !e.limits.CountAll {
		return
	}
	e.countSteps(L, stepsOfKey+n/bytesPerStep)
	if fields.Keys() == 0 {
		e.countMemory(L, hashSize)
	}
}
