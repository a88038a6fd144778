package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// openCoroutine returns the coroutine library.
func openCoroutine(e *Engine) *lua.LTable {
	library := e.main.NewTable()
	e.main.Push(e.main.NewFunction(lua.OpenCoroutine))
	e.main.Call(0, 1)
	builtin := e.main.Get(-1).(*lua.LTable)
	e.main.Pop(1)
	e.globals.RawSetString("coroutine", lua.LNil)
	create := vm.Field(builtin, "create").(*lua.LFunction).GFunction
	resume := vm.Field(builtin, "resume").(*lua.LFunction).GFunction
	for _, f := range []struct {
		name string
		do   function
	}{
		{"create", func(e *Engine, L *lua.LState) int { return e.createThread(L, create) }},
		{"resume", func(e *Engine, L *lua.LState) int { return e.resume(L, resume) }},
		{"running", coroutineRunning},
		{"status", coroutineStatus},
		{"wrap", func(e *Engine, L *lua.LState) int {
			e.createThread(L, create)
			co := L.Get(-1)
			e.countMemory(L, closureSize)
			L.Push(L.NewClosure(func(L *lua.LState) int { return e.resumeWrapped(L, co, resume) }, co))
			return 1
		}},
		{"yield", coroutineYield},
	} {
		library.RawSetString(f.name, e.function(f.do))
	}
	return library
}

// createThread implements coroutine.create. The new lua.LState gets its own thread, whose costs count against the same Engine.
func (e *Engine) createThread(L *lua.LState, create lua.LGFunction) int {
	if fn, ok := L.Get(1).(*lua.LFunction); !ok || fn.IsG {
		badArgument(L, 1, "Lua function expected")
	}
	e.countMemory(L, threadSize)
	e.countStepsLevel1(L, stepsOfThread)
	t := threadOf(L)
	L.RemoveContext() // otherwise the interpreter derives the new thread's context from L's
	n := create(L)
	t.attach()
	e.newThread(L.Get(-1).(*lua.LState))
	return n
}

// resume implements coroutine.resume.
func (e *Engine) resume(L *lua.LState, resume lua.LGFunction) int {
	co, ok := L.Get(1).(*lua.LState)
	if !ok {
		badArgument(L, 1, "coroutine expected")
	}
	status := L.Status(co)
	if status == "suspended" && co.Parent != nil {
		status = "normal"
	}
	if status != "suspended" || co == e.main {
		if status == "running" || co == e.main {
			status = "non-suspended"
		}
		L.Push(lua.LFalse)
		L.Push(lua.LString("cannot resume " + status + " coroutine"))
		return 2
	}
	t := threadOf(co)
	t.callsBelow = threadOf(L).depth() + resumeCalls
	if t.callsBelow > maxCalls {
		e.fail(L, "C stack overflow")
	}
	e.countStepsLevel1(L, L.GetTop()/movedValuesPerStep)
	if f := t.inside.CurrentFrame; e.limits.Large && f != nil && !f.Function.IsG && f.PC > 0 {
		// gopher-lua does not set missing results of yield to nil, so pad the arguments of resume, which become those results. Operand C
		// of the suspended call is the number of results that it expects, plus 1.
		L.SetTop(max(L.GetTop(), f.Running().C()))
	}
	n := resume(L)
	if e.halted != running {
		e.unwind(L)
	}
	if n == 2 && L.Get(-2) == lua.LFalse {
		L.Replace(L.GetTop(), e.errorObject(L.Get(-1)))
		e.countCaughtError(L, L.Get(-1))
	}
	return n
}

// resumeCalls is the number of calls that a resume counts as, because the interpreter recurses to run the coroutine.
const resumeCalls = 8

// resumeWrapped is the function that coroutine.wrap returns. It returns results without the leading boolean and
// raises errors.
func (e *Engine) resumeWrapped(L *lua.LState, co lua.LValue, resume lua.LGFunction) int {
	L.Insert(co, 1)
	n := e.resume(L, resume)
	first := L.GetTop() - n + 1
	if lua.LVAsBool(L.Get(first)) {
		return n - 1
	}
	object := L.Get(first + 1)
	if text, ok := object.(lua.LString); ok {
		object = lua.LString(vm.Join(placePrefix(L, 1), string(text)))
	}
	L.Error(object, 0)
	return 0
}

func coroutineRunning(e *Engine, L *lua.LState) int {
	if L == e.main {
		L.Push(lua.LNil)
	} else {
		L.Push(L)
	}
	return 1
}

func coroutineStatus(_ *Engine, L *lua.LState) int {
	co, ok := L.Get(1).(*lua.LState)
	if !ok {
		badArgument(L, 1, "coroutine expected")
	}
	status := L.Status(co)
	if status == "suspended" && co.Parent != nil {
		status = "normal"
	}
	if co == L {
		status = "running"
	}
	L.Push(lua.LString(status))
	return 1
}

// coroutineYield implements coroutine.yield. As in Lua, it fails if a Go function, a metamethod or a for loop's iterator is active in the
// coroutine: the interpreter runs those by calling itself recursively, and such a call cannot be suspended.
func coroutineYield(e *Engine, L *lua.LState) int {
	if L == e.main {
		e.fail(L, "attempt to yield from outside a coroutine")
	}
	frames := 0
	for f := vm.StateOf(L).CurrentFrame.Parent; f != nil; f = f.Parent {
		frames++
		if !isCallInstruction(f) {
			e.fail(L, "attempt to yield across metamethod/C-call boundary")
		}
	}
	e.countSteps(L, frames/valuesPerStep)
	return -1 // tells the interpreter to yield
}

// isCallInstruction reports whether frame f called the next frame with an ordinary call instruction.
func isCallInstruction(f *vm.Frame) bool {
	if f.Function.IsG {
		return false
	}
	op := f.Running().Op()
	return op == lua.OP_CALL || op == lua.OP_TAILCALL
}
