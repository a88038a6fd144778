package lua

import (
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// This file defines the costs of operations, in addition to the step of the instruction that begins them. A step stands for
// 1/StepsPerSecond of a second. An operation that takes longer must count more steps, or a script could block all nodes for
// much longer than lua-max-steps allows. TestEverythingCounts measures all operations.
//
// What is counted depends on the feature level, since nodes of older versions have to stop the same scripts at the same
// point:
//
//	countSteps                             always; must never change
//	countStepsLevel1, countMemoryLevel1    from feature level 1 on (Limits.CountAll)
//	countStepsLevel2                       from feature level 2 on (Limits.CountRest)

// Steps of operations whose cost does not depend on their operands.
const (
	stepsOfError     = 60  // raising and catching an error
	stepsOfThread    = 400 // creating a coroutine
	stepsOfLibrary   = 250 // cjson.new
	stepsOfKey       = 16  // adding a key to the hash part of a table
	stepsOfChunk     = 100 // compiling an empty source
	stepsOfCall      = 4   // calling a function of the script from Go
	stepsOfName      = 20  // tostring of a table or a function
	stepsOfDirective = 8   // a conversion of string.format
	stepsOfDigits    = 200 // a number with more digits than a float64 has, or with a large exponent
	stepsOfNumber    = 8   // converting a number to text
	stepsOfElement   = 4   // an element of a reply
)

// Amounts that count as one step.
const (
	hashedBytesPerStep   = 128 // bytes of a key, or bytes compared at once
	scannedBytesPerStep  = 16  // bytes read one by one
	movedValuesPerStep   = 4   // values copied in the registry
	minCountedRegisters  = 16  // a call counts steps for the callee's registers if it has at least this many
	visitedValuesPerStep = 8   // values visited in a table
)

// longText is the length in bytes at or above which the cost of a string operand depends on its length.
const longText = vm.LongString

// countStepsLevel1 counts n steps if Limits.CountAll is set. It returns only if the run may continue.
func (e *Engine) countStepsLevel1(L *lua.LState, n int) {
	if n > 0 && e.limits.CountAll {
		e.countSteps(L, n)
	}
}

// countStepsLevel2 counts n steps if Limits.CountRest is set.
func (e *Engine) countStepsLevel2(L *lua.LState, n int) {
	if n > 0 && e.limits.CountRest {
		e.countSteps(L, n)
	}
}

// countMemoryLevel1 counts n bytes if Limits.CountAll is set.
func (e *Engine) countMemoryLevel1(L *lua.LState, n int) {
	if e.limits.CountAll {
		e.countMemory(L, n)
	}
}

// countHashing counts the steps of looking up a key once.
func (e *Engine) countHashing(L *lua.LState, key lua.LValue) {
	if s, ok := key.(lua.LString); ok && len(s) >= longText {
		e.countStepsLevel1(L, len(s)/hashedBytesPerStep)
	}
}

// countScanning counts the steps of reading a string byte by byte.
func (e *Engine) countScanning(L *lua.LState, s string) {
	if len(s) >= longText {
		e.countStepsLevel1(L, len(s)/scannedBytesPerStep)
	}
}

// countEquality counts the steps of comparing two values for equality.
func (e *Engine) countEquality(L *lua.LState, a, b lua.LValue) {
	if s, ok := a.(lua.LString); ok && len(s) >= longText {
		if u, ok := b.(lua.LString); ok && len(u) == len(s) {
			e.countStepsLevel1(L, len(s)/hashedBytesPerStep)
		}
	}
}

// countOrdering counts the steps of comparing two values by <. Strings are compared up to the first difference.
func (e *Engine) countOrdering(L *lua.LState, a, b lua.LValue) {
	s, ok := a.(lua.LString)
	if !ok || len(s) < longText || !e.limits.CountAll {
		return
	}
	u, _ := b.(lua.LString)
	const chunkSize = 1 << 12
	for len(s) > 0 && len(u) > 0 {
		n := min(len(s), len(u), chunkSize)
		if s[:n] != u[:n] {
			n = commonPrefix(string(s[:n]), string(u[:n]))
			e.countSteps(L, n/scannedBytesPerStep)
			return
		}
		e.countSteps(L, n/scannedBytesPerStep)
		s, u = s[n:], u[n:]
	}
}

// commonPrefix returns the length of the longest common prefix.
func commonPrefix(s, u string) int {
	n := 0
	for n < len(s) && n < len(u) && s[n] == u[n] {
		n++
	}
	return n
}

// countModulo counts the steps of math.Mod, whose time grows with the difference between the exponents of a and b.
func (e *Engine) countModulo(L *lua.LState, a, b float64) {
	const bits, maxExponent = 52, 0x7ff // the mantissa's width, and the exponent of infinity and NaN
	exponent := func(f float64) int { return int(math.Float64bits(f) >> bits & maxExponent) }
	if gap := exponent(a) - exponent(b); gap > 64 && exponent(a) != maxExponent {
		e.countStepsLevel1(L, gap+bits)
	}
}

// countLookup counts the steps of looking up a key in a table and in the tables that its metatable refers to.
// event is __index or __newindex.
func (e *Engine) countLookup(L *lua.LState, t *lua.LTable, key lua.LValue, event string) {
	if s, ok := key.(lua.LString); ok && len(s) >= longText {
		e.countStepsLevel1(L, len(s)/hashedBytesPerStep)
	}
	if e.metatables > uncountedMetatables && t.Metatable != lua.LNil && e.limits.CountAll {
		e.countInheritance(L, t, key, event)
	}
}

// uncountedMetatables is the number of different metatables that a run may set before countLookup starts to count the cost of following
// them. With so few metatables, a chain is either short or a loop, and a loop ends in an error.
const uncountedMetatables = 8

// countInheritance counts the steps of following the chain of __index or __newindex tables that starts at t. A chain that leads to only
// one other table is free.
func (e *Engine) countInheritance(L *lua.LState, t *lua.LTable, key lua.LValue, event string) {
	levels := 0
	for ; levels < lua.MaxTableGetLoop; levels++ {
		mt, ok := t.Metatable.(*lua.LTable)
		if !ok || mt == e.readOnlyMark || mt == e.globalsMark {
			break
		}
		t, ok = vm.Field(mt, event).(*lua.LTable)
		if !ok {
			break
		}
	}
	if levels > 1 {
		e.countStepsLevel1(L, 2*levels)
		for range levels {
			e.countHashing(L, key)
		}
	}
}

// countMetatable adds a metatable that the script has set to e.metatables, unless it is among e.lastMetatables.
func (e *Engine) countMetatable(mt *lua.LTable) {
	for _, recent := range e.lastMetatables {
		if recent == mt {
			return
		}
	}
	e.lastMetatables[e.metatables%len(e.lastMetatables)] = mt
	e.metatables++
}

// countUpvalues counts the steps of searching the open upvalues, which the interpreter keeps in a list.
func (e *Engine) countUpvalues(t *thread) {
	if t.inside.Upvalues == nil || !e.limits.CountAll {
		return
	}
	n := 0
	for u := t.inside.Upvalues; u != nil; u = u.Next {
		n++
	}
	e.countSteps(t.L, n/2)
}

// length returns #t. The interpreter skips nil values at the end of the array. With Limits.CountAll they are also
// removed, so that they are not skipped, and counted, again.
func (e *Engine) length(L *lua.LState, t *lua.LTable) int {
	if !e.limits.CountAll {
		return t.Len()
	}
	inner := vm.TableOf(t)
	n := len(inner.Array)
	if n == 0 || !vm.IsNil(inner.Array[n-1]) {
		return n
	}
	length := t.Len()
	e.countSteps(L, (n-length)/visitedValuesPerStep)
	e.journal.BeforeChange(t)
	clear(inner.Array[length:])
	inner.Array = inner.Array[:length]
	if length < cap(inner.Array)/4 { // release the memory, which is no longer counted
		inner.Array = append(make([]lua.LValue, 0, length), inner.Array...)
	}
	return length
}

// countTraversal counts the steps of iterating a table once.
func (e *Engine) countTraversal(L *lua.LState, t *lua.LTable) {
	inner := vm.TableOf(t)
	e.countStepsLevel1(L, len(inner.Array)/visitedValuesPerStep+inner.Keys())
}

// numberOf calls the package-level numberOf, and counts the steps of reading a long string.
func (e *Engine) numberOf(L *lua.LState, v lua.LValue) (float64, bool) {
	if s, ok := v.(lua.LString); ok {
		e.countScanning(L, string(s))
	}
	return numberOf(v)
}
