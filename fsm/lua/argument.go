package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// Library functions check their arguments with the functions in this file. The errors have the same messages and script
// positions as in Lua 5.1, because scripts may compare them.

// maxLuaStack is the number of values that a C function may have on its stack in Lua 5.1. As in Lua, it limits how
// deeply the codecs nest and how many values they return.
const maxLuaStack = 8000

// badArgument raises the error for an invalid argument n. In a method call, the number in the message does not include self.
func badArgument(L *lua.LState, n int, why string) {
	name := "?"
	countCallInfo(L)
	if frame, ok := L.GetStack(0); ok {
		if _, err := L.GetInfo("n", frame, lua.LNil); err == nil && isName(frame.Name) {
			name = frame.Name
		}
	}
	if isMethodCall(L) {
		n--
		if n == 0 {
			fail(L, "calling '%s' on bad self (%s)", name, why)
		}
	}
	fail(L, "bad argument #%d to '%s' (%s)", n, name, why)
}

// countCallInfo counts the steps of finding the name by which the running function was called. To find it, the interpreter searches all
// call sites in the calling function.
func countCallInfo(L *lua.LState) {
	if f := vm.StateOf(L).CurrentFrame.Parent; f != nil && !f.Function.IsG {
		threadOf(L).engine.countStepsLevel2(L, len(f.Function.Proto.DbgCalls)/visitedValuesPerStep)
	}
}

// isMethodCall reports whether the running function was called as a method.
func isMethodCall(L *lua.LState) bool {
	f := vm.StateOf(L).CurrentFrame.Parent
	if f == nil || f.Function.IsG || f.PC == 0 {
		return false
	}
	register, ok := calledOf(f.Running())
	return ok && strings.HasPrefix(threadOf(L).engine.variableOf(L, f.Function, f.PC-1, register), "method ")
}

// isName reports whether s, the interpreter's name for a function, is an identifier by which the script called the function. If there is
// no such identifier, the interpreter uses a description such as "(anonymous)" or "main chunk".
func isName(s string) bool {
	for i := range len(s) {
		if !clib.IsAlnum(s[i]) && s[i] != '_' {
			return false
		}
	}
	return s != "" && s != "corountine" // the interpreter's name for the function of a coroutine, including its typo
}

// badType raises the error for an argument of the wrong type.
func badType(L *lua.LState, n int, want string) {
	got := "no value"
	if n <= L.GetTop() {
		got = L.Get(n).Type().String()
	}
	badArgument(L, n, want+" expected, got "+got)
}

// checkNumber returns argument n, which must be a number or a string that contains one.
func checkNumber(L *lua.LState, n int) float64 {
	f, ok := threadOf(L).engine.numberOf(L, L.Get(n))
	if !ok {
		badType(L, n, "number")
	}
	return f
}

// checkString returns argument n, which must be a string or a number.
func checkString(L *lua.LState, n int) string {
	s, ok := textOf(L.Get(n))
	if !ok {
		badType(L, n, "string")
	}
	return s
}

// checkOption returns the index of argument n among the options.
func checkOption(L *lua.LState, n int, options []string) int {
	s := checkString(L, n)
	threadOf(L).engine.countScanning(L, s)
	for i, option := range options {
		if s == option {
			return i
		}
	}
	badArgument(L, n, "invalid option '"+s+"'")
	return 0
}

// checkAny returns argument n, which may be nil but must not be missing.
func checkAny(L *lua.LState, n int) lua.LValue {
	if n > L.GetTop() {
		badArgument(L, n, "value expected")
	}
	return L.Get(n)
}

// checkTable returns argument n, which must be a table.
func checkTable(L *lua.LState, n int) *lua.LTable {
	t, ok := L.Get(n).(*lua.LTable)
	if !ok {
		badType(L, n, "table")
	}
	return t
}

// checkFunction returns argument n, which must be a function.
func checkFunction(L *lua.LState, n int) *lua.LFunction {
	f, ok := L.Get(n).(*lua.LFunction)
	if !ok {
		badType(L, n, "function")
	}
	return f
}

// optString is like checkString, but returns fallback if the argument is missing or nil.
func optString(L *lua.LState, n int, fallback string) string {
	if L.Get(n) == lua.LNil {
		return fallback
	}
	return checkString(L, n)
}

// checkInt is like checkNumber, but drops the fraction.
func checkInt(L *lua.LState, n int) int { return int(clib.ToInt64(checkNumber(L, n))) }

// optInt is like checkInt, but returns fallback if the argument is missing or nil.
func optInt(L *lua.LState, n, fallback int) int {
	if L.Get(n) == lua.LNil {
		return fallback
	}
	return checkInt(L, n)
}
