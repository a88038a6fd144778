package lua

import (
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// protect calls the function that is on L's stack below its nargs arguments. It replaces the function and the arguments with the results,
// or returns the error that was raised. If the run was stopped, only the outermost call of protect returns; the others raise the error
// again.
//
// It replaces PCall of gopher-lua. When an error is raised, PCall closes all open upvalues, even in calls that keep running, so the
// closures of those calls stop sharing their variables. callProtected closes upvalues only in the calls that the error unwinds.
func (e *Engine) protect(L *lua.LState, nargs int) *lua.ApiError {
	inside := vm.StateOf(L)
	cost := 2*stepsOfCall + nargs/movedValuesPerStep
	if inside.CurrentFrame != nil {
		e.countStepsLevel1(L, cost)
	} else if e.limits.CountAll {
		e.steps -= int64(cost) // no error can be caught yet; the first instruction checks the limit
	}
	before := inside.HasErrorFunc
	L.Insert(e.protectedCall, L.GetTop()-nargs)
	err := L.PCall(nargs+1, lua.MultRet, nil)
	inside.HasErrorFunc = before
	if err == nil {
		return nil
	}
	if e.halted != running && inside.CurrentFrame != nil {
		e.unwind(L)
	}
	failed, ok := err.(*lua.ApiError)
	if !ok {
		failed = &lua.ApiError{Object: lua.LString(err.Error())}
	}
	if inside.CurrentFrame != nil {
		e.countCaughtError(L, failed.Object)
	}
	return failed
}

// countCaughtError counts an error that was raised and caught, including its text.
func (e *Engine) countCaughtError(L *lua.LState, object lua.LValue) {
	e.countStepsLevel1(L, stepsOfError)
	if s, ok := object.(lua.LString); ok {
		e.countScanning(L, string(s))
		e.countMemoryLevel1(L, stringSize+len(s))
	}
}

// callProtected is the function that protect calls. It calls its first argument with the others.
func (e *Engine) callProtected(L *lua.LState) int {
	inside := vm.StateOf(L)
	from := inside.CurrentFrame.LocalBase
	inside.HasErrorFunc = true
	L.Panic = func(L *lua.LState) {
		inside.CloseUpvalues(from)
		e.errorPlace = currentPlace(L)
		panic(&lua.ApiError{Type: lua.ApiErrorRun, Object: e.errorObject(L.Get(-1)), StackTrace: "none"})
	}
	defer omitStackTrace()
	L.Call(L.GetTop()-1, lua.MultRet)
	return L.GetTop()
}

// omitStackTrace converts a panic of gopher-lua to an error. PCall would do the same, but add a stack trace. The time for that grows with
// the square of the depth, and nothing counts it.
func omitStackTrace() {
	switch p := recover().(type) {
	case nil:
	case *lua.ApiError:
		panic(p)
	default:
		panic(&lua.ApiError{Type: lua.ApiErrorPanic, Object: lua.LString(fmt.Sprint(p)), StackTrace: "none"})
	}
}

// errorObject returns the value of an error as the script should see it. A value that the script raised itself is unchanged, and a
// message of the interpreter is translated to Lua's wording.
func (e *Engine) errorObject(object lua.LValue) lua.LValue {
	text, ok := object.(lua.LString)
	if !ok || e.ownError == object {
		return object
	}
	return lua.LString(translateError(string(text)))
}

// currentPlace returns the line that is being executed in the innermost call to a Lua function.
func currentPlace(L *lua.LState) codePlace {
	for f := vm.StateOf(L).CurrentFrame; f != nil; f = f.Parent {
		if !f.Function.IsG && f.PC > 0 {
			return codePlace{f.Function.Proto.SourceName, f.Function.Proto.DbgSourcePositions[f.PC-1]}
		}
	}
	return codePlace{}
}

// call calls a function of the script on behalf of a built-in library, and leaves the results on L.
func (e *Engine) call(L *lua.LState, fn lua.LValue, results int, args ...lua.LValue) {
	e.countStepsLevel1(L, stepsOfCall)
	callValue(L, fn, results, args...)
}

// callValue is like Engine.call, but counts no steps.
func callValue(L *lua.LState, fn lua.LValue, results int, args ...lua.LValue) {
	L.Push(fn)
	for _, a := range args {
		L.Push(a)
	}
	L.Call(len(args), results)
}

// fail raises an error whose text begins with a position in the script: that of the running Lua function or, if a Go function is running,
// that of its caller. If the caller is a Go function too, such as pcall, there is no position.
func (e *Engine) fail(L *lua.LState, format string, args ...any) { fail(L, format, args...) }

// fail implements Engine.fail, for callers that have no Engine.
func fail(L *lua.LState, format string, args ...any) {
	level := 1
	if f := vm.StateOf(L).CurrentFrame; f != nil && !f.Function.IsG {
		level = 0
	}
	throw(L, placePrefix(L, level)+fmt.Sprintf(format, args...))
}

// throw raises an error with a text and no position.
func throw(L *lua.LState, text string) { L.Error(lua.LString(text), 0) }

// failReply raises an error as Redis' functions do: a table whose field err is the text.
func (e *Engine) failReply(L *lua.LState, text string) {
	if e.usedServer && e.dialect.Scripts.NamesServer {
		text = strings.Replace(text, " redis.", " server.", 1)
	}
	L.Error(e.errorReply(L, text), 0)
}

// errorReply returns the table that represents an error reply.
func (e *Engine) errorReply(L *lua.LState, text string) *lua.LTable {
	t := e.newTable(L, 0, 1)
	vm.Set(t, lua.LString("err"), lua.LString(text))
	return t
}

// newTable returns an empty table with the given capacities for its array part and its hash part, and counts its memory.
func (e *Engine) newTable(L *lua.LState, array, hash int) *lua.LTable {
	e.countMemory(L, e.newTableBytes(array, hash))
	e.countStepsLevel1(L, stepsOfKey)
	t := vm.NewTable(array, hash)
	e.newTables = append(e.newTables, t)
	return t
}

// failReadOnly raises the error for a function that would change a read-only table. As in Redis it has no position.
func (e *Engine) failReadOnly(L *lua.LState) { L.Error(lua.LString(errReadOnly), 0) }

// set stores a value in a table of the script and counts the cost. It raises an error if the table is read-only.
func (e *Engine) set(L *lua.LState, t *lua.LTable, key, value lua.LValue) {
	if e.isReadOnly(t) {
		e.failReadOnly(L)
	}
	e.countHashing(L, key)
	e.beforeAssignment(L, t, key, value)
	e.store(L, t, key, value)
}
