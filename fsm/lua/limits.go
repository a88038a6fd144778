package lua

import (
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// Limits are the limits of a run, and the rules by which its cost is counted. They are replicated, since all nodes must
// stop a script at the same instruction.
type Limits struct {
	Steps  int64
	Memory int64 // bytes

	// CountAll counts everything that a script does by its actual cost, starting at feature level 1. Without it, much
	// of what functions and operators do with long operands is not counted.
	CountAll bool

	// Portable computes powers, logarithms, sines and so on with package elementary, starting at feature level 2. Its
	// results are the same on every CPU. Without it, package math is used.
	Portable bool

	// CountRest also counts what CountAll omits, starting at feature level 2: copies for errors, long patterns, and
	// others. It requires CountAll.
	CountRest bool

	// Lenient accepts two things that are errors without it, starting at feature level 4: numeric strings as the bounds or the step of a
	// for loop, as Lua does, and "server" as an alias of the table redis, as Valkey does.
	Lenient bool

	// Large enables the rules for large values and sources, starting at feature level 8. It requires all flags above.
	//   - Sources may be longer, and are checked before they are parsed (compile.go).
	//   - Only Memory limits the length of a sequence. Sparse integer keys are in the hash part (vm.Put).
	//   - The error for an exceeded limit states the limit and the amount that was needed.
	//   - Small tables, cjson and the walk over reachable memory (memory.go) count by their actual cost.
	//   - The results of string.rep and redis.call are not truncated because of garbage that still counts as memory.
	//   - Assigning nil does not enlarge a table, and __newindex cannot change a read-only table.
	//   - Missing results of coroutine.yield are nil.
	Large bool

	// Edition chooses the libraries and the version of Redis, starting at feature level 9.
	Edition Edition

	// Stateless makes a function fail if it keeps state in the variables of its library, starting at feature level 13 (stateless.go).
	// So does a script that only changes settings of cjson. Without Stateless, that state is silently reset. It requires Large.
	Stateless bool

	// Spent is the part of the configured step limit that was used up before the run, and is not in Steps. It only appears in errors.
	Spent int64
}

// Sizes in bytes, roughly what the interpreter allocates.
const (
	valueSize   = 16  // a value in an array or a register
	tableSize   = 144 // an empty table
	entrySize   = 160 // a key in the hash part of a table
	hashSize    = 640 // the hash part of a table, with its first keys
	stringSize  = 32  // an empty string
	closureSize = 128 // a function with a few upvalues
	numberSize  = 20  // the longest text of a number
	threadSize  = 24 << 10

	// With Limits.Large, for tables that are not indexed; see package vm.
	smallTableSize = 96
	smallEntrySize = 48 // without the bytes of the key

	codeSize        = 256 // the code of an empty function
	instructionSize = 12  // an instruction with its line number
	variableSize    = 40  // debug information about a variable or a call
)

// Amounts that count as one step, for Go functions.
const (
	bytesPerStep   = 64 // bytes that are copied or compared
	valuesPerStep  = 8
	stepsOfCommand = 50 // a call of redis.call, in addition to what the command counts

	stepsPerValue = 4 // steps for a value that is read from a string or written to one
)

// StepsPerSecond is the number of steps that correspond to a second, for os.clock and for time limits.
const StepsPerSecond = 50_000_000

const (
	maxCalls        = 16000   // maximum number of open calls
	maxRegistry     = 1 << 18 // maximum number of values in the registry of a thread
	initialRegistry = 512     // size of the registry when a run begins
	checkInterval   = 1 << 12 // steps between two calls to checkpointReached
)

// maxArrayIndex bounds the array part of a table without Limits.Large: this key and all larger keys are stored in the hash part.
const maxArrayIndex = vm.MaxArrayIndex

// haltReason says why a run was stopped. A script cannot catch the error that stops it.
type haltReason int

const (
	running haltReason = iota
	tooLong
	tooLarge
	stateful // see run.rejection
	killed
	abandoned
	broken // the Host has panicked; see run.panicked
)

// checkpointReached is called every checkInterval steps, and at each instruction of a run that was stopped.
func (e *Engine) checkpointReached(L *lua.LState) {
	if !e.mayContinue() {
		e.unwind(L)
	}
}

// mayContinue reports whether the run may continue. If so it sets the next checkpoint, and otherwise it sets halted.
func (e *Engine) mayContinue() bool {
	switch {
	case e.halted != running:
	case e.steps < 0:
		e.halted = tooLong
	case e.host.Interrupted():
		e.halted = killed
	default:
		e.checkpoint = max(0, e.steps-checkInterval)
	}
	return e.halted == running
}

// unwind ends a run that was stopped, with an error that propagates through all calls.
func (e *Engine) unwind(L *lua.LState) {
	e.checkpoint = 1<<63 - 1
	L.Error(lua.LString(e.haltText()), 0)
}

func (e *Engine) haltText() string {
	switch e.halted {
	case tooLong:
		return errTooLong + e.stepsExceeded()
	case tooLarge:
		if !e.limits.Large {
			return errTooLarge
		}
		return fmt.Sprintf("%s: it needs at least %d, and the limit is %d, of which a quarter is room for garbage",
			errTooLarge, e.neededBytes, e.limits.Memory)
	case stateful:
		return e.rejection
	case killed:
		if h, ok := e.host.(interface{ Reason() string }); ok && h.Reason() != "" {
			return h.Reason()
		}
		return errKilled
	}
	return ""
}

// memoryError returns the Host's own error if the run was stopped for lack of memory, or "".
func (e *Engine) memoryError() string {
	if h, ok := e.host.(memoryExplainer); ok && e.halted == tooLarge {
		return h.MemoryError()
	}
	return ""
}

// stepsExceeded returns the details that are appended to the error for too many steps. They are empty without Limits.Large.
func (e *Engine) stepsExceeded() string {
	if !e.limits.Large {
		return ""
	}
	limit := e.limits.Spent + e.limits.Steps
	return fmt.Sprintf(": it needs at least %d steps, and the limit is %d", uint64(limit-e.steps), limit)
}

// countSteps counts n steps for work in Go. It returns only if the run may continue. A negative n means that a script has made the
// caller's computation overflow, so it counts as a huge number of steps.
func (e *Engine) countSteps(L *lua.LState, n int) {
	const tooMuch = 1 << 62
	if n < 0 {
		n = tooMuch
	}
	e.steps -= int64(n)
	if e.steps < e.checkpoint {
		e.checkpointReached(L)
	}
}

// countTemporary counts n bytes that are in use only until the next instruction and are not reachable by the
// script. The function that allocates them must not call functions of the script.
func (e *Engine) countTemporary(L *lua.LState, n int) {
	e.countMemory(L, n)
	e.countStepsLevel2(L, n/bytesPerStep)
	e.temporaryBytes += int64(n)
}

// countMemory counts n bytes that are about to be allocated. It returns only if the run may continue.
func (e *Engine) countMemory(L *lua.LState, n int) {
	e.memory -= int64(n)
	if e.memory < 0 {
		e.recountMemory(L, int64(n))
	}
}
