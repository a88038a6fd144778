package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// temporaryMemory counts the memory that a Go function uses until it returns, and that the script cannot reach until then.
type temporaryMemory struct {
	engine *Engine
	L      *lua.LState
	bytes  int64
}

// count counts n bytes that are about to be allocated and written.
func (h *temporaryMemory) count(n int) {
	h.engine.countMemory(h.L, n)
	h.engine.countStepsLevel2(h.L, n/bytesPerStep)
	h.bytes += int64(n)
	h.engine.heldBytes += int64(n)
}

// release stops counting the memory. Callers defer it, since errors unwind the stack.
func (h *temporaryMemory) release() { h.engine.heldBytes -= h.bytes }

// copySubstring returns a copy of s, which is part of a longer string. Without the copy, s would keep the whole string in memory.
func (h *temporaryMemory) copySubstring(s string) lua.LValue {
	if h.engine.limits.CountRest {
		h.count(len(s))
	}
	return h.engine.copySubstring(s)
}

// newTable is like Engine.newTable, for a table that the script cannot reach yet.
func (h *temporaryMemory) newTable(array, hash int) *lua.LTable {
	h.count(h.engine.newTableBytes(array, hash))
	return vm.NewTable(array, hash)
}

// output is a buffer in which a library function builds its result. Its memory is counted.
type output struct {
	temporaryMemory
	text []byte
}

func (o *output) addBytes(b ...byte) {
	o.countWrite(len(b))
	o.text = bigcopy.Append(o.text, b)
}

func (o *output) addText(s string) {
	o.countWrite(len(s))
	o.text = bigcopy.Append(o.text, s)
}

// push pushes the contents of the buffer as the library function's only result, and returns the number of results.
func (o *output) push() int {
	if !o.engine.limits.Large || len(o.text) < 1<<10 {
		return o.engine.push(o.L, vm.Copy(o.text))
	}
	o.L.Push(lua.LString(vm.StringOf(o.text))) // the buffer is already counted
	return 1
}

// countWrite counts the memory and the steps of writing n bytes.
func (o *output) countWrite(n int) {
	o.engine.countSteps(o.L, 1+n/bytesPerStep)
	o.count(2 * n) // the buffer grows by more than is written
}
