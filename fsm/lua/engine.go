package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/variables"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Host connects scripts to the server.
type Host interface {
	// Call runs a command for the script and writes the reply to out. If it returns false, the script is abandoned,
	// and no reply is needed.
	Call(args [][]byte, out CommandReply) bool
	// ErrorRepeated tells the Host that the script's reply is going to be an error that one of its commands has already
	// returned, so that statistics can count it once.
	ErrorRepeated(text string)
	// CheckPermission reports whether a command exists, and whether the user who runs the script may run it. steps
	// is the cost of the check. If it exceeds stepsLeft, the script is stopped.
	CheckPermission(args [][]byte, stepsLeft int64) (known, permitted bool, steps int64)
	// Log writes to the server's log. level is from 0 (debug) to 3 (warning).
	Log(level int, text string)
	// Interrupted is called regularly and reports whether to stop the script. The script then fails with the error of
	// SCRIPT KILL, unless the Host has a method Reason() string that returns a different error.
	Interrupted() bool
}

// arityChecker is a Host that knows how many arguments its commands take.
type arityChecker interface {
	// WrongArity reports whether args name a command that exists, with too many or too few arguments.
	WrongArity(args [][]byte) bool
}

// memoryExplainer is a Host that may have set Limits.Memory to less than lua-max-memory.
type memoryExplainer interface {
	// MemoryError returns the complete error reply for a run that has exceeded Limits.Memory, or "" to use the default error.
	MemoryError() string
}

// CommandReply receives the reply to a command that a script calls.
type CommandReply interface {
	reply.Sink
	// Failed returns the error that was written, or "" if the reply is not an error.
	Failed() string
	// Work charges the script for steps that the command has taken.
	Work(steps int64)
	// Left returns how many steps the script has left. A command that needs more should stop and call Work with the
	// steps that it has taken. The script then ends when the command returns.
	Left() int64
}

// Engine runs scripts and functions, one at a time. No run depends on an earlier one. Creating an Engine is expensive
// compared to a short script, so callers reuse them.
type Engine struct {
	main    *lua.LState
	globals *lua.LTable

	// A table with one of these metatables is read-only.
	readOnlyMark *lua.LTable
	globalsMark  *lua.LTable // metatable of the globals; reading an undefined global is an error
	libraryMark  *lua.LTable // metatable of the globals of a function library

	stringMetatable   *lua.LTable    // what getmetatable("") returns
	userdataMetatable *lua.LTable    // for values that are not Lua's, such as cjson.null
	concatIdentity    lua.LValue     // a value whose concatenation with x is x, for thread.concatMixed
	protectedCall     *lua.LFunction // calls a function for Engine.protect
	nextIndex         *lua.LFunction // the iterator of ipairs

	jsonArrayMetatable *lua.LTable // see jsonArrayField

	*editionTables // the tables of the current run
	editions       map[Edition]*editionTables

	functionLoader
	run
	room reusedRoom
}

// reusedRoom is memory that an Engine reuses, to save allocations.
type reusedRoom struct {
	keys, args vm.Reusable
	arguments  argumentRoom   // arguments of commands
	jsonValues [32]lua.LValue // initial storage for jsonDecoder.values
	jsonKeys   vm.Names
	trace      variables.Trace
}

// functionLoader is the part of an Engine that loads function libraries (see functions.go).
type functionLoader struct {
	libraryGlobals *lua.LTable // an empty table whose __index is loadingGlobals or Engine.globals
	loadLimits     Limits      // see SetLoadLimits
	instances      instanceCache

	registering     bool // whether a library is registering its functions
	registered      []registration
	registeredNames map[string]struct{} // in lower case
	compileSteps    int64               // see CompileSteps
}

// run is the part of an Engine that belongs to the current run.
type run struct {
	host             Host
	runningCode      *lua.FunctionProto // code of the script, or of the function's library
	limits           Limits
	steps            int64 // steps left
	libraryStepsUsed int64 // steps that the function's library took to register its functions
	checkpoint       int64 // value of steps below which checkpointReached is called
	halted           haltReason
	neededBytes      int64  // if halted is tooLarge
	limitError       string // see LimitError
	failed           bool   // see Failed
	panicked         any    // the Host's panic, if halted is broken
	rejection        string // the error, if halted is stateful

	trace     *variables.Trace // nil unless the call is traced; see stateless.go
	recording recording

	memory         int64         // bytes left
	heldBytes      int64         // allocated by functions that are still running; see temporaryMemory and builder
	temporaryBytes int64         // allocated since the last instruction; see countTemporary
	newTables      []*lua.LTable // created since the last instruction

	reply     commandReply // reply to the command that the Host is running
	journal   vm.Journal   // records changes to whatever outlives the run
	protocol  int          // version of RESP in which commands reply: 2 or 3
	random    rand48
	addresses map[lua.LValue]int // what tostring shows as the addresses of tables and others
	addressed []lua.LValue       // the keys of addresses, in the order in which they were added
	json      jsonSettings

	ownError   lua.LValue // the last error that the script raised itself
	errorPlace codePlace  // where the last error was raised
	usedServer bool       // the script has used the global "server", an alias of "redis"

	metatables     int // number of metatables that the script has set; see countMetatable
	lastMetatables [uncountedMetatables]*lua.LTable
}

// codePlace is a line of source code.
type codePlace struct {
	source string
	line   int
}

// NewEngine returns a new Engine.
func NewEngine() *Engine {
	e := &Engine{editionTables: new(editionTables), editions: map[Edition]*editionTables{}}
	e.main = lua.NewState(lua.Options{
		SkipOpenLibs:        true,
		CallStackSize:       maxCalls + 256,
		MinimizeStackMemory: true,
		RegistrySize:        initialRegistry,
		RegistryMaxSize:     maxRegistry,
		RegistryGrowStep:    2048,
	})
	e.newThread(e.main)
	e.globals = e.main.Get(lua.GlobalsIndex).(*lua.LTable)
	e.readOnlyMark = e.main.NewTable()
	e.globalsMark = e.main.NewTable()
	e.protectedCall = e.main.NewFunction(e.callProtected)
	e.nextIndex = e.function(nextIndex)
	e.removeLimits()
	e.openLibraries()
	for _, name := range []string{"KEYS", "ARGV"} { // set them now, so that pairs(_G) always has them at the same position
		e.globals.RawSetString(name, lua.LFalse)
		e.globals.RawSetString(name, lua.LNil)
	}
	return e
}

// reset empties the main thread and sets the size of its registry. The registry's size and the open upvalues affect the cost of a run,
// so they must not depend on the scripts that ran on this node before.
func (e *Engine) reset(registers int) {
	t := threadOf(e.main)
	t.inside.Reset(registers)
	t.countedRegisters = registers
	e.metatables = 0
	e.lastMetatables = [uncountedMetatables]*lua.LTable{}
}

// removeLimits prepares the Engine for its own work, such as opening libraries.
func (e *Engine) removeLimits() {
	e.begin(noHost{}, Limits{Steps: 1 << 40, Memory: 1 << 40})
}

// begin prepares the Engine for a run.
func (e *Engine) begin(host Host, limits Limits) {
	if limits.Edition != e.edition {
		e.useEdition(limits.Edition)
	}
	e.host = host
	e.limits = limits
	e.steps = limits.Steps
	e.memory = limits.Memory
	e.libraryStepsUsed = 0
	e.checkpoint = max(0, e.steps-checkInterval)
	e.halted = running
	e.panicked = nil
	e.heldBytes = 0
	e.temporaryBytes = 0
	e.newTables = nil
	e.resetSettings()
}

// resetSettings resets what a script can set or observe in the Engine, apart from its limits and random numbers.
func (e *Engine) resetSettings() {
	e.protocol = 2
	e.addresses = nil
	e.addressed = nil
	e.ownError = nil
	e.errorPlace = codePlace{}
	e.usedServer = false
	e.json.defaults()
}

// Outcome says how a run ended.
type Outcome int

// The outcomes.
const (
	Replied   Outcome = iota // the reply was written; it may be an error
	Abandoned                // the Host stopped the script; no reply was written
)

// Call contains the inputs of a run.
type Call struct {
	Keys, Args [][]byte
	Host       Host
	Limits     Limits
	Seed       uint64 // seed of math.random

	// ReuseArgs promises that Host does not keep the args slice after its methods return. It may keep the slice's elements.
	ReuseArgs bool
}

// Run runs a script and writes its reply, or its error, to out. A panic in the Host propagates.
func (e *Engine) Run(s *Script, c Call, out reply.Sink) Outcome {
	e.reset(initialRegistry)
	keys, args := e.beginCall(&c)
	vm.Replace(e.globals, "KEYS", keys)
	vm.Replace(e.globals, "ARGV", args)
	e.runningCode = s.code.forLimits(c.Limits)
	defer func() {
		e.end()
		vm.Replace(e.globals, "KEYS", lua.LNil)
		vm.Replace(e.globals, "ARGV", lua.LNil)
	}()
	return e.execute(e.main.NewFunctionFromProto(e.runningCode), s.SHA, out)
}

// beginCall prepares the Engine for a script or function, and returns the tables of its keys and arguments.
func (e *Engine) beginCall(c *Call) (keys, args *lua.LTable) {
	e.begin(c.Host, c.Limits)
	e.random.begin(c.Seed)
	e.room.arguments.reuse = c.ReuseArgs
	return e.arrayOf(&e.room.keys, c.Keys), e.arrayOf(&e.room.args, c.Args)
}

// execute calls a function and writes the reply.
func (e *Engine) execute(fn *lua.LFunction, name string, out reply.Sink, args ...lua.LValue) Outcome {
	failed := e.invoke(fn, args...)
	if failed == nil {
		e.checkSetup(fn)
	}
	return e.answer(failed, name, out)
}

// invoke calls a function on the main thread, and leaves its results on the stack.
func (e *Engine) invoke(fn *lua.LFunction, args ...lua.LValue) *lua.ApiError {
	L := e.main
	L.Push(fn)
	for _, a := range args {
		L.Push(a)
	}
	return e.protect(L, len(args))
}

// answer writes the reply after invoke has returned.
func (e *Engine) answer(failed *lua.ApiError, name string, out reply.Sink) Outcome {
	L := e.main
	e.failed = failed != nil
	switch {
	case e.halted == abandoned:
		return Abandoned
	case e.halted == broken:
		panic(e.panicked)
	case failed != nil && e.memoryError() != "":
		out.Error(e.memoryError())
	case failed != nil:
		text := e.errorText(failed.Object, name)
		e.reportRepeated(failed.Object, text)
		out.Error(text)
	default:
		var result lua.LValue = lua.LNil
		if L.GetTop() > 0 {
			result = L.Get(1)
		}
		e.writeReply(result, out)
	}
	return Replied
}

// end releases what belongs to the run.
func (e *Engine) end() {
	e.noteLimitError()
	e.journal.Undo()
	e.trace = nil
	e.room.trace.End()
	e.recording.end()
	e.room.keys = vm.Reusable{}
	e.room.args = vm.Reusable{}
	e.main.SetTop(0)
	e.host = noHost{}
	e.addresses = nil
	e.addressed = nil
	e.panicked = nil
	e.ownError = nil
}

// arrayOf returns a Lua array that holds the words as strings. A small array is stored in room.
func (e *Engine) arrayOf(room *vm.Reusable, words [][]byte) *lua.LTable {
	t := room.NewTable(len(words))
	for i, w := range words {
		addElement(t, i+1, vm.NewString(w), e.limits.Large)
	}
	return t
}

// noHost is the Host while no script runs.
type noHost struct{}

func (noHost) Call(_ [][]byte, out CommandReply) bool { out.Error("ERR no script runs"); return true }
func (noHost) CheckPermission([][]byte, int64) (known, permitted bool, steps int64) {
	return false, false, 0
}
func (noHost) ErrorRepeated(string) {}
func (noHost) Log(int, string)      {}
func (noHost) Interrupted() bool    { return false }

// StepsUsed returns the number of steps that the last run took. For a function it includes the steps in which its
// library registered the functions.
func (e *Engine) StepsUsed() int64 { return e.libraryStepsUsed + e.limits.Steps - e.steps }

// LibrarySteps returns the part of StepsUsed in which the library registered its functions.
func (e *Engine) LibrarySteps() int64 { return e.libraryStepsUsed }

// CompileSteps returns the number of steps that compiling the last library took, for looking up names and
// constants.
func (e *Engine) CompileSteps() int64 { return e.compileSteps }

// ResetSteps sets StepsUsed and CompileSteps to 0.
func (e *Engine) ResetSteps() {
	e.libraryStepsUsed = 0
	e.limits.Steps = 0
	e.steps = 0
	e.compileSteps = 0
}
