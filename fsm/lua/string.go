package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// openString returns the string library.
func openString(e *Engine) *lua.LTable {
	return e.table(map[string]function{
		"byte": stringByte, "char": stringChar, "find": stringFind, "format": stringFormat,
		"dump": stringDump, "gfind": stringGFind, "gmatch": stringGMatch, "gsub": stringGSub, "len": stringLen, "lower": stringLower,
		"match": stringMatch, "rep": stringRep, "reverse": stringReverse, "sub": stringSub, "upper": stringUpper,
	})
}

// push pushes a string that was just created, and counts it.
func (e *Engine) push(L *lua.LState, s string) int {
	e.countString(L, len(s))
	L.Push(lua.LString(s))
	return 1
}

// countString counts the memory and the steps for a string of n bytes. Callers that know the length call it before creating the string.
func (e *Engine) countString(L *lua.LState, n int) {
	e.countMemory(L, stringSize+n)
	e.countSteps(L, n/bytesPerStep)
}

// position returns the 1-based position that index refers to in a string of n bytes. A negative index counts from the end. The result is
// never negative, but may be 0 or greater than n.
func position(index, n int) int {
	if index < 0 {
		index += n + 1
	}
	return max(index, 0)
}

func stringLen(_ *Engine, L *lua.LState) int {
	L.Push(lua.LNumber(len(checkString(L, 1))))
	return 1
}

func stringSub(e *Engine, L *lua.LState) int {
	s := checkString(L, 1)
	from := max(position(checkInt(L, 2), len(s)), 1)
	to := min(position(optInt(L, 3, -1), len(s)), len(s))
	if from > to {
		return e.push(L, "")
	}
	e.countString(L, to-from+1)
	L.Push(vm.NewString(s[from-1 : to])) // a substring would keep the whole string in memory
	return 1
}

func stringByte(e *Engine, L *lua.LState) int {
	s := checkString(L, 1)
	from := position(optInt(L, 2, 1), len(s))
	to := min(position(optInt(L, 3, from), len(s)), len(s))
	from = max(from, 1)
	if from > to {
		return 0
	}
	n := to - from + 1
	if n >= maxResults {
		e.fail(L, "string slice too long")
	}
	e.countSteps(L, n/valuesPerStep)
	e.countStepsLevel1(L, n/movedValuesPerStep)
	for _, c := range []byte(s[from-1 : to]) {
		L.Push(lua.LNumber(c))
	}
	return n
}

func stringChar(e *Engine, L *lua.LState) int {
	b := make([]byte, L.GetTop())
	e.countStepsLevel1(L, len(b)/movedValuesPerStep)
	for i := range b {
		c := checkInt(L, i+1)
		if c != int(byte(c)) {
			badArgument(L, i+1, "invalid value")
		}
		b[i] = byte(c)
	}
	return e.push(L, vm.StringOf(b))
}

// stringDump returns the header that Lua 5.1 would write for a function. The rest is omitted, since compiled code
// cannot be loaded.
func stringDump(e *Engine, L *lua.LState) int {
	if fn := L.CheckFunction(1); fn.IsG {
		e.fail(L, "unable to dump given function")
	}
	return e.push(L, "\x1bLuaQ\x00\x01\x04\x08\x04\x08\x00")
}

func stringLower(e *Engine, L *lua.LState) int { return e.mapBytes(L, clib.ToLower) }
func stringUpper(e *Engine, L *lua.LState) int { return e.mapBytes(L, clib.ToUpper) }

// mapBytes pushes the first argument after applying f to each byte.
func (e *Engine) mapBytes(L *lua.LState, f func(byte) byte) int {
	s := checkString(L, 1)
	e.countString(L, len(s))
	e.countStepsLevel1(L, len(s)/scannedBytesPerStep)
	b := bigcopy.Append(nil, s)
	for i, c := range b {
		b[i] = f(c)
	}
	L.Push(lua.LString(vm.StringOf(b)))
	return 1
}

func stringRep(e *Engine, L *lua.LState) int {
	s := checkString(L, 1)
	n := max(0, checkInt(L, 2))
	if len(s) == 0 {
		n = 0
	}
	room := int(e.memory)
	if e.limits.Large { // the memory counted so far may be garbage, so let countMemory decide
		room = 1 << 60
	}
	if n > 0 && len(s) > room/n {
		n = room/len(s) + 1 // still too large for countMemory, but n*len(s) cannot overflow
	}
	e.countMemory(L, stringSize+n*len(s))
	e.countSteps(L, n*len(s)/bytesPerStep)
	L.Push(lua.LString(repeatString(s, n)))
	return 1
}

// pieceSize is the maximum number of bytes to pass at once to a standard library function that cannot be preempted. See package bigcopy.
const pieceSize = 1 << 20

// repeatString is like strings.Repeat, but works in pieces; see pieceSize.
func repeatString(s string, n int) string {
	size := n * len(s)
	if size <= pieceSize || n == 1 {
		return strings.Repeat(s, n)
	}
	text := bigcopy.Reserve(size)
	piece := strings.Repeat(s, max(1, 8<<10/len(s)))
	for len(text) < size {
		text = bigcopy.Append(text, piece[:min(len(piece), size-len(text))])
	}
	return vm.StringOf(text)
}

func stringReverse(e *Engine, L *lua.LState) int {
	s := checkString(L, 1)
	e.countString(L, len(s))
	e.countStepsLevel1(L, len(s)/scannedBytesPerStep)
	b := bigcopy.Append(nil, s)
	for i, j := 0, len(b)-1; i < j; i, j = i+1, j-1 {
		b[i], b[j] = b[j], b[i]
	}
	L.Push(lua.LString(vm.StringOf(b)))
	return 1
}
