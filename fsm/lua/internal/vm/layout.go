package vm

import (
	"unsafe"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// The types below give access to unexported fields of gopher-lua, such as the next instruction and the open upvalues.
// They have the same fields as the types in gopher-lua 1.1.2, in the same order. TestLayout compares them with the real types,
// so a new version of gopher-lua requires reviewing this file.

// State has the layout of lua.LState.
type State struct {
	global       *lua.Global
	Parent       *lua.LState
	env          *lua.LTable
	panicking    func(*lua.LState)
	dead         bool
	options      lua.Options
	stop         int32
	Registry     *Registry
	stack        [2]unsafe.Pointer // an interface
	alloc        unsafe.Pointer
	CurrentFrame *Frame
	wrapped      bool
	Upvalues     *Upvalue
	HasErrorFunc bool
	MainLoop     func(*lua.LState, *Frame) // runs the current call until the given Frame returns
	context      [2]unsafe.Pointer         // an interface
	cancel       func()
}

// Registry is a thread's stack of values, which holds the registers of its open calls.
type Registry struct {
	Array []lua.LValue
	Top   int
	_     int               // growBy
	_     int               // maxSize
	_     unsafe.Pointer    // alloc
	_     [2]unsafe.Pointer // an interface
}

// Frame is an open call, that is, a call that has not returned yet.
type Frame struct {
	Index     int // in the thread's stack of calls, from the bottom
	Function  *lua.LFunction
	Parent    *Frame
	PC        int // index of the next instruction
	_         int // base
	LocalBase int // index of register 0 in the registry
	_         int // returnBase
	NArgs     int
	NRet      int // the number of results that the caller takes, or lua.MultRet
	_         int // tailCalls
}

// Upvalue is an upvalue, a variable that closures share. While it is open, its value is in the registry.
type Upvalue struct {
	Next     *Upvalue // the open upvalue with the next higher index
	Registry *Registry
	Index    int
	value    lua.LValue
	closed   bool
}

// Table has the layout of lua.LTable. table.go explains its fields.
type Table struct {
	metatable lua.LValue
	Array     []lua.LValue
	dict      map[lua.LValue]lua.LValue
	strdict   map[string]lua.LValue
	keys      []lua.LValue
	k2i       map[lua.LValue]int
}

// StateOf returns the fields of a thread.
func StateOf(L *lua.LState) *State { return (*State)(unsafe.Pointer(L)) }

// TableOf returns the fields of a table.
func TableOf(t *lua.LTable) *Table { return (*Table)(unsafe.Pointer(t)) }

// outside is the inverse of TableOf.
func (t *Table) outside() *lua.LTable { return (*lua.LTable)(unsafe.Pointer(t)) }

// Arguments returns the arguments of the running Go function. They are valid until it pushes a value.
func (s *State) Arguments() []lua.LValue {
	return s.Registry.Array[s.CurrentFrame.LocalBase:s.Registry.Top]
}

// CloseUpvalues closes the open upvalues whose values are in the registry at minIndex or above.
func (s *State) CloseUpvalues(minIndex int) {
	link := &s.Upvalues
	for *link != nil && (*link).Index < minIndex {
		link = &(*link).Next
	}
	open := *link
	*link = nil
	for ; open != nil; open = open.Next {
		(*lua.Upvalue)(unsafe.Pointer(open)).Close()
	}
}

// Reset empties the registry of a thread that has no open calls, and sets the registry's size. It clears every register and discards the
// open upvalues, because a run can leave values above the top, and a run that ends with a panic in gopher-lua also leaves open upvalues.
func (s *State) Reset(registers int) {
	s.Upvalues = nil
	s.Registry.Top = 0
	if cap(s.Registry.Array) == registers {
		clear(s.Registry.Array)
	} else {
		s.Registry.Array = make([]lua.LValue, registers)
	}
}

// StringOf returns b as a string without copying. b must not be changed afterwards.
func StringOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// instructions contains gopher-lua's function for each opcode.
//
//go:linkname instructions github.com/yuin/gopher-lua.jumpTable
var instructions [lua.OP_NOP + 1]func(L *lua.LState, inst uint32, base *Frame) int

// Execute lets gopher-lua execute an instruction of the current call, whose PC already points past it. It reports whether the
// main loop must end, because baseFrame has returned or the thread has yielded.
func Execute(L *lua.LState, inst Instruction, baseFrame *Frame) bool {
	return instructions[inst.Op()](L, uint32(inst), baseFrame) == 1
}

// Store sets the value at an index of the registry, which it enlarges if necessary.
func Store(L *lua.LState, index int, v lua.LValue) {
	r := StateOf(L).Registry
	if index >= len(r.Array) {
		f := StateOf(L).CurrentFrame
		L.Insert(v, index-f.LocalBase+1) // index is above the top, so Insert shifts no values
		return
	}
	r.Array[index] = v
	r.Top = max(r.Top, index+1)
}

// Numbers converts numbers to values with one allocation per block of numbers. The zero Numbers is ready for use.
type Numbers struct {
	block *[numbersPerBlock]lua.LNumber
	free  uint
}

// numbersPerBlock is small, because one reachable number keeps its whole block in memory.
const numbersPerBlock = 32

// Value returns lua.LValue(f).
func (n *Numbers) Value(f lua.LNumber) lua.LValue {
	if n.free == 0 {
		n.block = new([numbersPerBlock]lua.LNumber)
		n.free = numbersPerBlock
	}
	n.free--
	p := &n.block[n.free%numbersPerBlock]
	*p = f
	return pointTo(lua.LNumber(0), unsafe.Pointer(p))
}

// pointTo returns an interface value that has the dynamic type of v and refers to the data at p, which must never change. It relies on
// an interface being a pair of a type and a pointer.
func pointTo(v lua.LValue, p unsafe.Pointer) lua.LValue {
	(*[2]unsafe.Pointer)(unsafe.Pointer(&v))[1] = p
	return v
}

// Copy returns a copy of text. A very long copy does not hold up other goroutines.
func Copy[T string | []byte](text T) string { return StringOf(bigcopy.Append(nil, text)) }

// Join returns a + b. A very long result does not hold up other goroutines.
func Join(a, b string) string {
	if a == "" || b == "" { // avoid a copy, which would add to the counted memory
		return a + b
	}
	return StringOf(bigcopy.Append(bigcopy.Append(bigcopy.Reserve(len(a)+len(b)), a), b))
}

// Names converts strings that often repeat, such as the keys of objects, to Lua values, and caches the results. The zero Names is ready for
// use.
type Names [256]lua.LValue

// Value returns NewString(name), or an equal value that it has returned before. name must be shorter than LongString: the counted
// memory depends on the addresses of longer strings.
func (n *Names) Value(name string) lua.LValue {
	var hash byte
	for i := range len(name) {
		hash = 31*hash + name[i]
	}
	if known, ok := n[hash].(lua.LString); !ok || string(known) != name {
		n[hash] = NewString(name)
	}
	return n[hash]
}

// NewString returns a Copy of text as a value. A short string takes one allocation instead of two.
func NewString[T string | []byte](text T) lua.LValue {
	type short struct {
		lua.LString
		bytes [16]byte
	}
	if len(text) > len(short{}.bytes) {
		return lua.LString(Copy(text))
	}
	s := new(short)
	s.LString = lua.LString(StringOf(s.bytes[:copy(s.bytes[:], text)]))
	return pointTo(lua.LString(""), unsafe.Pointer(s))
}
