package fsm

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func functionCommands() []*command.Spec {
	const (
		calls = command.NoScript | command.Stale | command.SkipMonitor | command.NoMandatoryKeys
		usage = "function numkeys [key [key ...]] [arg [arg ...]]"
		most  = "Depends on the function that is executed."
	)
	return []*command.Spec{
		{Name: "fcall", Usage: usage, Group: "scripting", Since: "7.0.0", Complexity: most, Summary: "Call a function of a library",
			Flags: calls | command.MayReplicate, Keys: command.KeyNum(2, command.RW|command.Access|command.Update),
			Handler: handler(fcallCommand), Script: command.ByFunction,
			Differs: "The variables of the library do not keep what earlier calls have set."},
		{Name: "fcall_ro", Usage: usage, Group: "scripting", Since: "7.0.0", Complexity: most, Summary: "Call a function that does not write",
			Flags: calls | command.ReadOnly, Keys: command.KeyNum(2, command.RO|command.Access), Handler: handler(fcallCommand),
			Script: command.ByFunction},
		{Name: "function", Group: "scripting", Since: "7.0.0", Complexity: "Depends on subcommand.",
			Spread:  command.Spread{Scope: command.ScopeShared},
			Summary: "Manage libraries of functions", Sub: functionSubcommands()},
	}
}

func functionSubcommands() []*command.Spec {
	const (
		flags = command.NoScript
		write = flags | command.Write | command.AllGroups
		all   = "request_policy:all_shards"
	)
	everywhere := []string{all, "response_policy:all_succeeded"}
	return []*command.Spec{
		{Name: "delete", Usage: "library-name", Since: "7.0.0", Complexity: "O(1)", Summary: "Delete a library and its functions",
			Flags: write, Tips: everywhere, Handler: handler(functionDeleteCommand), Replicate: call.Replicator(call.OnlySince70),
			Hooks: internalHooks{repeated: repeatedDelete}},
		{Name: "dump", Since: "7.0.0", Complexity: "O(N) for N functions", Summary: "Return all libraries in serialized form",
			Flags: flags, Handler: handler(functionDumpCommand)},
		{Name: "flush", Usage: "[ASYNC | SYNC]", Since: "7.0.0", Complexity: "O(N) for N functions", Summary: "Delete all libraries",
			Flags: write, Tips: everywhere, Handler: handler(functionFlushCommand), Replicate: call.Replicator(call.OnlySince70)},
		{Name: "kill", Since: "7.0.0", Complexity: "O(1)", Summary: "Stop a function that has been running for too long",
			Flags: flags | command.AllowBusy, Tips: []string{all, "response_policy:one_succeeded"}, Handler: handler(nodeOnlyCommand)},
		{Name: "list", Usage: "[LIBRARYNAME library-name-pattern:string] [WITHCODE]", Since: "7.0.0", Complexity: "O(N) for N functions",
			Summary: "List libraries and their functions", Flags: flags, Tips: []string{"nondeterministic_output_order"},
			Handler: handler(functionListCommand)},
		{Name: "load", Usage: "[REPLACE] function-code:string", Since: "7.0.0", Complexity: "O(1), and what the library takes to run",
			Summary: "Load a library", Flags: write | command.DenyOOM, Tips: everywhere,
			Check: checker(checkFunctionLoad), Handler: handler(functionLoadCommand), Replicate: call.Replicator(call.OnlySince70),
			Hooks: internalHooks{repeated: repeatedLoad}},
		{Name: "restore", Usage: "serialized-value:string policy=[FLUSH | APPEND | REPLACE]", Since: "7.0.0", Complexity: "O(N) for N functions of the payload",
			Summary: "Load libraries that FUNCTION DUMP returned", Flags: write | command.DenyOOM, Tips: everywhere,
			Check: checker(checkFunctionRestore), Handler: handler(functionRestoreCommand), Hooks: internalHooks{repeated: repeatedRestore}},
		{Name: "stats", Since: "7.0.0", Complexity: "O(1)", Summary: "Return the function that is running, and the number of functions and libraries",
			Flags: flags | command.AllowBusy, Tips: []string{"nondeterministic_output", all, "response_policy:special"}, Handler: handler(nodeOnlyCommand)},
		command.HelpSub("7.0.0", call.Handler(call.Help)),
	}
}

// fcallCommand calls a function.
func fcallCommand(ctx *commandContext) {
	f, ok := ctx.state.functions.Find(ctx.Args[1])
	if !ok {
		ctx.Out.Error(errNoFunction)
		return
	}
	numkeys, ok := ctx.scriptKeys(errKeysNumber)
	if !ok {
		return
	}
	readOnly, flags := ctx.Spec.IsRead(), f.Flags
	if readOnly && !flags.NoWrites {
		ctx.Out.Error(errScriptWrites)
		return
	}
	flags.Declared = true // a library's first line does
	ctx.runLua(true, readOnly, flags, numkeys, func(e *lua.Engine, c lua.Call) lua.Outcome {
		outcome := e.CallFunction(f.Library, f.Name, c, ctx.Out)
		if ctx.Writing && c.Limits.Large {
			// The library's steps count for the entry, because a node may have to run it. But they add nothing to the replies or
			// to the data, so they do not end a pipeline.
			ctx.machine.pipeline.work -= e.LibrarySteps()
		}
		return outcome
	})
}

// loadOptions parses the options of FUNCTION LOAD and the source behind them. If they are invalid, problem is the error to
// answer with.
func (ctx *commandContext) loadOptions() (replace bool, source []byte, problem string) {
	last := len(ctx.Args) - 1
	for _, word := range ctx.Args[2:last] {
		if !command.IsWord(word, "REPLACE") {
			return false, nil, bigcopy.Concat("ERR Unknown option given: ", call.Quoted(word))
		}
		replace = true
	}
	return replace, ctx.Args[last], ""
}

// checkFunctionLoad keeps a library that cannot be loaded out of the log.
func checkFunctionLoad(ctx *commandContext) string {
	_, source, problem := ctx.loadOptions()
	if problem != "" {
		return problem
	}
	return ctx.onEngine(func(e *lua.Engine) error {
		_, _, err := ctx.loadLibrary(e, new(scripts.Libraries), source, false, nil)
		return err
	})
}

func functionLoadCommand(ctx *commandContext) {
	replace, source, problem := ctx.loadOptions()
	var libraries *scripts.Libraries
	var loaded *lua.Library
	if problem == "" {
		problem = ctx.onEngine(func(e *lua.Engine) (err error) {
			libraries, loaded, err = ctx.loadLibrary(e, ctx.state.functions, source, replace, ctx.scriptLog())
			return err
		})
	}
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	ctx.setFunctions(libraries)
	ctx.Out.Text(loaded.Name)
}

// loadLibrary returns the libraries to with the one that a source defines, and counts the work: compiling the source, running it,
// and changing the set.
func (ctx *commandContext) loadLibrary(e *lua.Engine, to *scripts.Libraries, source []byte, replace bool, log func(level int, text string)) (*scripts.Libraries, *lua.Library, error) {
	limitSteps := ctx.state.Level >= call.LevelAllWork
	h, _ := lua.ParseHeader(source) // Load reports the error
	ctx.Spend(workCompile(len(source)) + 2*ctx.changeWork(to, to.Named(h.Name)))
	e.ResetSteps() // of earlier scripts: a source that is refused does not run
	with, loaded, err := to.Load(e, source, replace, limitSteps, log)
	if limitSteps {
		ctx.Spend(e.CompileSteps())
	}
	ctx.Spend(e.StepsUsed())
	if ctx.state.Level >= call.LevelSizes {
		ctx.Spend(ctx.changeWork(to, loaded))
	}
	return with, loaded, err
}

// changeWork returns the work of adding a library to a set, or of removing it. l may be nil.
func (ctx *commandContext) changeWork(ls *scripts.Libraries, l *lua.Library) int64 {
	const path = 100 // copying a path of a tree
	switch {
	case ctx.state.Level < call.LevelSizes:
		return copyWork(ls)
	case l == nil:
		return 0
	}
	return path * int64(1+len(l.Functions))
}

// copyWork returns the work of copying a set of libraries.
func copyWork(ls *scripts.Libraries) int64 {
	libraries, functions := ls.Counts()
	return int64(libraries+functions) * call.WorkFind
}

// onEngine calls do with an engine. If do fails, problem is the error to answer with.
func (ctx *commandContext) onEngine(do func(e *lua.Engine) error) (problem string) {
	e := ctx.machine.engines.Get().(*lua.Engine)
	defer ctx.machine.engines.Put(e)
	e.SetLoadLimits(ctx.scriptRules())
	if err := do(e); err != nil {
		return "ERR " + err.Error()
	}
	return ""
}

// setFunctions replaces the libraries of group 0, if the command writes.
func (ctx *commandContext) setFunctions(f *scripts.Libraries) {
	if ctx.Writing {
		ctx.replaceFunctions(f)
		ctx.state.sharedChanged()
	}
}

// replaceFunctions replaces the libraries, and notes that for replicas.
func (ctx *commandContext) replaceFunctions(f *scripts.Libraries) {
	ctx.state.functions = f
	ctx.machine.unsent.functions = ctx.state.Replicating()
	ctx.Result.Changes++
}

func functionDeleteCommand(ctx *commandContext) {
	name := string(ctx.Args[2])
	if !ctx.state.functions.Has(name) {
		ctx.Out.Error(errNoLibrary)
		return
	}
	ctx.Spend(ctx.changeWork(ctx.state.functions, ctx.state.functions.Named(name)))
	ctx.setFunctions(ctx.state.functions.Without(name))
	ctx.machine.deletedLibraries.add(name)
	ctx.Out.Status("OK")
}

func functionFlushCommand(ctx *commandContext) {
	switch {
	case len(ctx.Args) > 3:
		ctx.Out.Error(call.ErrSubcommand(&ctx.Context))
	case len(ctx.Args) == 3 && !command.IsWord(ctx.Args[2], "ASYNC") && !command.IsWord(ctx.Args[2], "SYNC"):
		ctx.Out.Error(errFunctionFlush)
	default:
		ctx.setFunctions(new(scripts.Libraries))
		ctx.Out.Status("OK")
	}
}

// DumpFunctions returns what FUNCTION DUMP replies. It takes no lock.
func (m *Machine) DumpFunctions() []byte {
	return snapshot.AppendFunctions(nil, m.functions.Load().Sources())
}

// FlushFunctions returns the item that deletes all function libraries.
func FlushFunctions() []byte { return item("function", "flush") }

func functionDumpCommand(ctx *commandContext) {
	ctx.SpendBytes(4 * ctx.state.functions.Bytes())
	ctx.Out.Bulk(snapshot.AppendFunctions(nil, ctx.state.functions.Sources()))
}

// checkFunctionRestore keeps a payload that is damaged, or whose libraries cannot be loaded, out of the log.
func checkFunctionRestore(ctx *commandContext) string {
	return ctx.onEngine(func(e *lua.Engine) error {
		_, err := ctx.loadPayload(e, ctx.Args[2])
		return err
	})
}

func functionRestoreCommand(ctx *commandContext) {
	policy := "APPEND"
	switch {
	case len(ctx.Args) > 4:
		ctx.Out.Error(call.ErrSubcommand(&ctx.Context))
		return
	case len(ctx.Args) == 4 && command.IsWord(ctx.Args[3], "REPLACE"):
		policy = "REPLACE"
	case len(ctx.Args) == 4 && command.IsWord(ctx.Args[3], "FLUSH"):
		policy = "FLUSH"
	case len(ctx.Args) == 4 && !command.IsWord(ctx.Args[3], policy):
		ctx.Out.Error(errRestorePolicy)
		return
	}
	var libraries *scripts.Libraries
	problem := ctx.onEngine(func(e *lua.Engine) (err error) {
		libraries, err = ctx.loadPayload(e, ctx.Args[2])
		if err == nil && policy != "FLUSH" {
			libraries, err = ctx.addLibraries(libraries, policy == "REPLACE")
		}
		return err
	})
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	ctx.setFunctions(libraries)
	ctx.Out.Status("OK")
}

// loadPayload returns the libraries of a payload of FUNCTION DUMP.
func (ctx *commandContext) loadPayload(e *lua.Engine, payload []byte) (*scripts.Libraries, error) {
	libraries := new(scripts.Libraries)
	err := snapshot.ErrPayload
	if ctx.AcceptsVersion(payload) {
		err = snapshot.EachFunction(payload, func(source []byte) (err error) {
			libraries, _, err = ctx.loadLibrary(e, libraries, source, false, nil)
			return err
		})
	}
	switch {
	case err == nil:
		return libraries, nil
	case errors.Is(err, snapshot.ErrPayload):
		return nil, errors.New("DUMP payload version or checksum are wrong") //nolint:staticcheck // Redis' words
	case errors.Is(err, snapshot.ErrNoFunction):
		return nil, errors.New("given type is not a function")
	case errors.Is(err, snapshot.ErrFormat), errors.Is(err, snapshot.ErrLimit):
		return nil, errors.New("Failed loading library payload") //nolint:staticcheck // Redis' words
	}
	return nil, err
}

// addLibraries returns the libraries of the state with others. These replace libraries with the same names if replace is set;
// otherwise a common name is an error.
func (ctx *commandContext) addLibraries(others *scripts.Libraries, replace bool) (*scripts.Libraries, error) {
	all := ctx.state.functions
	for _, l := range others.All() {
		if !all.Has(l.Name) {
			continue
		}
		if !replace {
			return nil, fmt.Errorf("Library %s already exists", l.Name) //nolint:staticcheck // Redis' words
		}
		ctx.Spend(ctx.changeWork(all, all.Named(l.Name)))
		all = all.Without(l.Name)
	}
	for _, l := range others.All() {
		ctx.Spend(ctx.changeWork(all, l))
		var err error
		all, err = all.With(l)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// listOptions are the options of FUNCTION LIST.
type listOptions struct {
	pattern  []byte
	named    bool // LIBRARYNAME was given
	withCode bool
}

// read parses the options. If they are invalid, problem is the error to answer with.
func (o *listOptions) read(args [][]byte) (problem string) {
	for i := 0; i < len(args); i++ {
		switch {
		case !o.withCode && command.IsWord(args[i], "WITHCODE"):
			o.withCode = true
		case !o.named && command.IsWord(args[i], "LIBRARYNAME"):
			i++
			if i == len(args) {
				return errNoLibraryName
			}
			o.named, o.pattern = true, args[i]
		default:
			return bigcopy.Concat("ERR Unknown argument ", call.Quoted(args[i]))
		}
	}
	return ""
}

func functionListCommand(ctx *commandContext) {
	var o listOptions
	if problem := o.read(ctx.Args[2:]); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	var listed []*lua.Library
	for _, l := range ctx.state.functions.All() {
		if !o.named || ctx.matchesFold(o.pattern, []byte(l.Name)) {
			listed = append(listed, l)
		}
	}
	ctx.Spend(2*copyWork(ctx.state.functions) + int64(ctx.state.functions.Bytes()/call.BytesPerUnit))
	ctx.Out.Array(len(listed))
	for _, l := range listed {
		describeLibrary(ctx.Out, l, o.withCode)
	}
}

// matchesFold is matches without regard to the case of letters.
func (ctx *commandContext) matchesFold(pattern, name []byte) bool {
	if !ctx.CountsAll() {
		return glob.MatchFold(pattern, name)
	}
	return ctx.SpendMatching(func(limit int) (bool, int) { return glob.MatchFoldWithin(pattern, name, limit) })
}

func describeLibrary(out reply.Sink, l *lua.Library, withCode bool) {
	fields := 3
	if withCode {
		fields++
	}
	out.Map(fields)
	out.Text("library_name")
	out.Text(l.Name)
	out.Text("engine")
	out.Text("LUA")
	out.Text("functions")
	out.Array(len(l.Functions))
	for _, f := range l.Functions {
		out.Map(3)
		out.Text("name")
		out.Text(f.Name)
		out.Text("description")
		if f.Described {
			out.Text(f.Description)
		} else {
			out.Null()
		}
		out.Text("flags")
		names := f.Flags.Names()
		out.Set(len(names))
		for _, name := range names {
			out.Status(name)
		}
	}
	if withCode {
		out.Text("library_code")
		out.Text(l.Source)
	}
}
