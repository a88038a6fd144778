package lua

import (
	"unsafe"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// All memory that a run allocates counts until it is known to be garbage. When the count reaches the limit,
// reachableMemory determines how much the run can still reach, and only that continues to count. Go's garbage
// collector knows this as well, but its result would not be the same at the same instruction on every node.

// memoryWalk visits everything that a run can reach, each object once, and adds up its size.
type memoryWalk struct {
	engine *Engine
	L      *lua.LState
	seen   addressSet
	queue  []lua.LValue // tables, functions and threads that have yet to be visited
	bytes  int64
	steps  int64
}

// largeString is the length in bytes at or above which a string counts only once if it is referenced several times.
// Shorter ones count for each reference, since remembering them would cost more.
const largeString = vm.LongString

// copySubstring returns a copy of a substring. Without Limits.CountRest a large substring is not copied: below feature level 2 it must
// keep its address, so that it counts only once, however often the script extracts it.
func (e *Engine) copySubstring(s string) lua.LValue {
	if len(s) < largeString || e.limits.CountRest {
		return vm.NewString(s)
	}
	return lua.LString(s)
}

// reachableMemory returns the size of everything that can be reached from the globals and the open calls, and the
// steps that it took to find out.
func (e *Engine) reachableMemory(L *lua.LState) (bytes, steps int64) {
	s := memoryWalk{engine: e, L: L, seen: addressSet{pages: map[uintptr]*pageBits{}}}
	s.seen.add(unsafe.Pointer(e.readOnlyMark))
	if e.limits.CountRest {
		s.addEngineState(e)
	}
	for _, name := range []string{"KEYS", "ARGV"} {
		s.add(vm.Field(e.globals, name))
	}
	for _, r := range e.registered {
		s.add(r.callback)
	}
	for th := L; th != nil; th = th.Parent {
		s.add(th)
	}
	s.add(e.main)
	for _, t := range e.newTables {
		s.add(t)
	}
	for len(s.queue) > 0 {
		object := s.queue[len(s.queue)-1]
		s.queue = s.queue[:len(s.queue)-1]
		s.visit(object)
	}
	steps = s.steps / valuesPerStep
	if e.limits.Large {
		steps = s.steps/2 + stepsOfKey*s.seen.size
	}
	return s.bytes + e.heldBytes + e.temporaryBytes, steps
}

// addEngineState adds what the Engine stores for the script, and marks the script's own code as visited, because that code does not
// count as memory of the run.
func (s *memoryWalk) addEngineState(e *Engine) {
	s.addCode(e.runningCode)
	s.bytes = 0 // discard the size that addCode has just added
	for _, v := range e.addressed {
		s.bytes += entrySize
		s.add(v)
	}
	for _, mt := range e.lastMetatables {
		if mt != nil {
			s.add(mt)
		}
	}
	s.add(e.ownError)
}

// addCode adds the compiled code of a function and of the functions inside it.
func (s *memoryWalk) addCode(p *lua.FunctionProto) {
	if !s.seen.add(unsafe.Pointer(p)) {
		return
	}
	s.steps += int64(1 + len(p.Constants)/visitedValuesPerStep)
	s.bytes += int64(codeSize + instructionSize*len(p.Code) + variableSize*(len(p.DbgLocals)+len(p.DbgCalls)))
	for _, c := range p.Constants {
		text, _ := c.(lua.LString)
		s.bytes += int64(2*stringSize + len(text))
	}
	for _, inner := range p.FunctionPrototypes {
		s.addCode(inner)
	}
}

// add adds a value. Tables, functions and threads are queued, and visited later.
func (s *memoryWalk) add(v lua.LValue) {
	s.steps++
	if s.steps%checkInterval == 0 && s.engine.host.Interrupted() {
		s.engine.halted = killed
		s.engine.unwind(s.L)
	}
	switch v := v.(type) {
	case lua.LString:
		if len(v) < largeString || s.seen.add(unsafe.Pointer(unsafe.StringData(string(v)))) {
			s.bytes += int64(stringSize + len(v))
		}
	case *lua.LTable:
		if s.seen.add(unsafe.Pointer(v)) {
			s.queue = vm.Append(s.queue, v)
		}
	case *lua.LFunction:
		if s.seen.add(unsafe.Pointer(v)) {
			s.queue = vm.Append(s.queue, v)
		}
	case *lua.LState:
		if s.seen.add(unsafe.Pointer(v)) {
			s.queue = vm.Append(s.queue, v)
		}
	}
}

// addressSet is a set of addresses of heap objects, which Go does not move. It keeps a bitmap per page, with one bit per address,
// because objects that are visited together are mostly neighbors.
type addressSet struct {
	pages map[uintptr]*pageBits
	size  int64
}

const pageSize = 4096

type pageBits [pageSize / 8]byte

// add adds an address and reports whether it is new.
func (a *addressSet) add(p unsafe.Pointer) bool {
	number := uintptr(p) / pageSize
	offset := uintptr(p) % pageSize
	page := a.pages[number]
	if page == nil {
		page = new(pageBits)
		a.pages[number] = page
	}
	bit := byte(1) << (offset % 8)
	if page[offset/8]&bit != 0 {
		return false
	}
	page[offset/8] |= bit
	a.size++
	return true
}

// visit adds the size of an object and the values that it refers to.
func (s *memoryWalk) visit(object lua.LValue) {
	switch v := object.(type) {
	case *lua.LTable:
		s.visitTable(v)
	case *lua.LFunction:
		s.bytes += closureSize
		if s.engine.limits.CountRest && !v.IsG {
			s.addCode(v.Proto)
		}
		for _, u := range v.Upvalues {
			if u != nil {
				s.add(u.Value())
			}
		}
	case *lua.LState:
		state := vm.StateOf(v)
		s.bytes += int64(threadSize + valueSize*cap(state.Registry.Array))
		for _, x := range state.Registry.Array[:state.Registry.Top] {
			s.add(x)
		}
		for f := state.CurrentFrame; f != nil; f = f.Parent {
			s.add(f.Function)
		}
	}
}

func (s *memoryWalk) visitTable(t *lua.LTable) {
	e := s.engine
	inner := vm.TableOf(t)
	// Read-only tables do not belong to the script, so they do not count. But a script can make one of its own tables look read-only, by
	// giving it the metatable of the globals. With Limits.Large, such a table counts.
	looksReadOnly := e.limits.Large && t != e.globals && t.Metatable == e.globalsMark
	if e.isReadOnly(t) && !looksReadOnly {
		return
	}
	s.bytes += int64(tableBytes(inner, e.limits))
	s.add(t.Metatable)
	for _, x := range inner.Array {
		s.add(x)
	}
	for i := range inner.Keys() {
		key, value := vm.At(t, i)
		if name, ok := key.(lua.LString); ok && e.limits.Large && !inner.Indexed() {
			s.bytes += int64(len(name))
		} else {
			s.add(key)
		}
		s.add(value)
	}
}

// newTableBytes returns the size of an empty table with room for values in its array and for keys in its hash part.
func (e *Engine) newTableBytes(values, keys int) int {
	if e.limits.Large && keys <= vm.SmallKeys {
		return smallTableSize + valueSize*values + smallEntrySize*keys
	}
	return tableSize + valueSize*values + entrySize*keys
}

// tableBytes returns the size of a table without the objects that it refers to.
func tableBytes(t *vm.Table, limits Limits) int {
	if !limits.CountAll {
		return tableSize + entrySize*t.Keys() + valueSize*cap(t.Array)
	}
	array := 2 * valueSize * len(t.Array) // not its capacity, which depends on the version of Go
	switch {
	case limits.Large && !t.Indexed():
		return smallTableSize + array + smallEntrySize*t.Keys()
	case t.Keys() == 0:
		return tableSize + array
	}
	return tableSize + array + hashSize + entrySize*t.Keys()
}

// recountMemory is called when allocating n bytes would exceed the limit. It resets the count to the memory that is still reachable. If
// less than a quarter of the limit would be free, it stops the run, which would otherwise spend its time recounting.
func (e *Engine) recountMemory(L *lua.LState, n int64) {
	bytes, steps := e.reachableMemory(L)
	e.memory = e.limits.Memory - bytes - n
	if e.memory < e.limits.Memory/4 {
		e.halted = tooLarge
		e.neededBytes = bytes + n
		e.unwind(L)
	}
	e.countSteps(L, int(steps))
}

// builder builds a string while functions of the script may be called. Its buffer counts as memory of the run
// until release is called.
type builder struct {
	text    []byte
	e       *Engine
	counted int64
}

func (e *Engine) newBuilder() *builder { return &builder{e: e} }

// write appends text and counts it.
func (b *builder) write(L *lua.LState, text string) {
	b.e.countMemory(L, 2*len(text))
	b.e.countSteps(L, 1+len(text)/bytesPerStep)
	b.counted += int64(2 * len(text))
	b.e.heldBytes += int64(2 * len(text))
	b.text = bigcopy.Append(b.text, text)
}

// String returns what was written.
func (b *builder) String() string { return vm.StringOf(b.text) }

// release stops counting the buffer as memory of the run.
func (b *builder) release() { b.e.heldBytes -= b.counted }
