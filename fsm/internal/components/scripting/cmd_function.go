package scripting

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/replicas"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func functionCommands() []*command.Spec {
	const (
		callFlags  = command.NoScript | command.Stale | command.SkipMonitor | command.NoMandatoryKeys
		usage      = "function numkeys [key [key ...]] [arg [arg ...]]"
		complexity = "Depends on the function that is executed."
	)
	return []*command.Spec{
		{Name: "fcall", Usage: usage, Group: "scripting", Since: "7.0.0", Complexity: complexity, Summary: "Call a function of a library",
			Flags: callFlags | command.MayReplicate, Keys: command.KeyNum(2, command.RW|command.Access|command.Update),
			Handler: machine.Handler(fcallCommand), Script: command.ByFunction,
			Differs: "A library's variables do not keep their values between calls."},
		{Name: "fcall_ro", Usage: usage, Group: "scripting", Since: "7.0.0", Complexity: complexity, Summary: "Call a function that does not write",
			Flags: callFlags | command.ReadOnly, Keys: command.KeyNum(2, command.RO|command.Access), Handler: machine.Handler(fcallCommand),
			Script: command.ByFunction},
		{Name: "function", Group: "scripting", Since: "7.0.0", Complexity: "Depends on subcommand.",
			Spread:  command.Spread{Scope: command.ScopeShared},
			Summary: "Manage libraries of functions", Sub: functionSubcommands()},
	}
}

func functionSubcommands() []*command.Spec {
	const (
		flags     = command.NoScript
		write     = flags | command.Write | command.AllGroups
		allShards = "request_policy:all_shards"
	)
	everywhere := []string{allShards, "response_policy:all_succeeded"}
	return []*command.Spec{
		{Name: "delete", Usage: "library-name", Since: "7.0.0", Complexity: "O(1)", Summary: "Delete a library and its functions",
			Flags: write, Tips: everywhere, Handler: machine.Handler(functionDeleteCommand), Replicate: call.Replicator(call.OnlySince70),
			Hooks: machine.ItemHooks{Repeated: repeatedDelete}},
		{Name: "dump", Since: "7.0.0", Complexity: "O(N) for N functions", Summary: "Return all libraries in serialized form",
			Flags: flags, Handler: machine.Handler(functionDumpCommand)},
		{Name: "flush", Usage: "[ASYNC | SYNC]", Since: "7.0.0", Complexity: "O(N) for N functions", Summary: "Delete all libraries",
			Flags: write, Tips: everywhere, Handler: machine.Handler(functionFlushCommand), Replicate: call.Replicator(call.OnlySince70)},
		{Name: "kill", Since: "7.0.0", Complexity: "O(1)", Summary: "Stop a function that has been running for too long",
			Flags: flags | command.AllowBusy, Tips: []string{allShards, "response_policy:one_succeeded"},
			Handler: machine.Handler(nodeOnlyCommand)},
		{Name: "list", Usage: "[LIBRARYNAME library-name-pattern:string] [WITHCODE]", Since: "7.0.0", Complexity: "O(N) for N functions",
			Summary: "List libraries and their functions", Flags: flags, Tips: []string{"nondeterministic_output_order"},
			Handler: machine.Handler(functionListCommand)},
		{Name: "load", Usage: "[REPLACE] function-code:string", Since: "7.0.0", Complexity: "O(1), and what the library takes to run",
			Summary: "Load a library", Flags: write | command.DenyOOM, Tips: everywhere,
			Check: machine.Checker(checkFunctionLoad), Handler: machine.Handler(functionLoadCommand), Replicate: call.Replicator(call.OnlySince70),
			Hooks: machine.ItemHooks{Repeated: repeatedLoad}},
		{Name: "restore", Usage: "serialized-value:string policy=[FLUSH | APPEND | REPLACE]", Since: "7.0.0", Complexity: "O(N) for N functions of the payload",
			Summary: "Load libraries that FUNCTION DUMP returned", Flags: write | command.DenyOOM, Tips: everywhere,
			Check: machine.Checker(checkFunctionRestore), Handler: machine.Handler(functionRestoreCommand), Hooks: machine.ItemHooks{Repeated: repeatedRestore}},
		{Name: "stats", Since: "7.0.0", Complexity: "O(1)", Summary: "Return the function that is running, and the number of functions and libraries",
			Flags: flags | command.AllowBusy, Tips: []string{"nondeterministic_output", allShards, "response_policy:special"},
			Handler: machine.Handler(nodeOnlyCommand)},
		command.HelpSub("7.0.0", call.Handler(call.Help)),
	}
}

// fcallCommand calls a function.
func fcallCommand(ctx *machine.Context) {
	f, ok := storeOf(ctx.State).libraries.Find(ctx.Args[1])
	if !ok {
		ctx.Out.Error(ErrNoFunction)
		return
	}
	numkeys, ok := scriptKeys(ctx, errKeysNumber)
	if !ok {
		return
	}
	readOnly, flags := ctx.Spec.IsRead(), f.Flags
	if readOnly && !flags.NoWrites {
		ctx.Out.Error(errScriptWrites)
		return
	}
	flags.Declared = true // a function counts as declaring its flags, even if it was registered without any
	runLua(ctx, true, readOnly, flags, numkeys, func(e *lua.Engine, c lua.Call) lua.Outcome {
		outcome := e.CallFunction(f.Library, f.Name, c, ctx.Out)
		if ctx.Writing && c.Limits.Large {
			// A node may have to load the library first, so those steps count toward the entry's work limit. They produce no
			// replies or data, so they don't count toward the pipeline's limit.
			ctx.Machine.Entry().ExemptFromPipeline(e.LibrarySteps())
		}
		return outcome
	})
}

// loadOptions parses the options of FUNCTION LOAD and the source that follows them. If they are invalid, problem is the error to
// answer with.
func loadOptions(ctx *machine.Context) (replace bool, source []byte, problem string) {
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
func checkFunctionLoad(ctx *machine.Context) string {
	_, source, problem := loadOptions(ctx)
	if problem != "" {
		return problem
	}
	return onEngine(ctx, func(e *lua.Engine) error {
		_, _, err := loadLibrary(ctx, e, new(scripts.Libraries), source, false, nil)
		return err
	})
}

func functionLoadCommand(ctx *machine.Context) {
	replace, source, problem := loadOptions(ctx)
	var libraries *scripts.Libraries
	var loaded *lua.Library
	if problem == "" {
		problem = onEngine(ctx, func(e *lua.Engine) (err error) {
			libraries, loaded, err = loadLibrary(ctx, e, storeOf(ctx.State).libraries, source, replace, scriptLog(ctx))
			return err
		})
	}
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	setLibrariesIfWriting(ctx, libraries)
	ctx.Out.Text(loaded.Name)
}

// loadLibrary returns a copy of libs with the library defined by source added. It counts the work of compiling the source, running it,
// and changing the set.
func loadLibrary(ctx *machine.Context, e *lua.Engine, libs *scripts.Libraries, source []byte, replace bool,
	log func(level int, text string)) (*scripts.Libraries, *lua.Library, error) {
	limitSteps := ctx.State.Level >= call.LevelAllWork
	h, _ := lua.ParseHeader(source) // Load reports the error
	ctx.Spend(workCompile(len(source)) + 2*changeWork(ctx, libs, libs.Named(h.Name)))
	e.ResetSteps() // a rejected source does not run, and must not be charged for an earlier script
	updated, loaded, err := libs.Load(e, source, replace, limitSteps, log)
	if limitSteps {
		ctx.Spend(e.CompileSteps())
	}
	ctx.Spend(e.StepsUsed())
	if ctx.State.Level >= call.LevelSizes {
		ctx.Spend(changeWork(ctx, libs, loaded))
	}
	return updated, loaded, err
}

// changeWork returns the work of adding a library to a set, or of removing it. l may be nil.
func changeWork(ctx *machine.Context, ls *scripts.Libraries, l *lua.Library) int64 {
	const workPerPath = 100 // the set is a persistent tree, so each change copies one path from the root
	switch {
	case ctx.State.Level < call.LevelSizes:
		return copyWork(ls)
	case l == nil:
		return 0
	}
	return workPerPath * int64(1+len(l.Functions))
}

// copyWork returns the work of copying a set of libraries.
func copyWork(ls *scripts.Libraries) int64 {
	libraries, functions := ls.Counts()
	return int64(libraries+functions) * call.WorkFind
}

// onEngine calls do with an engine. If do fails, problem is the error to answer with.
func onEngine(ctx *machine.Context, do func(e *lua.Engine) error) (problem string) {
	engines := &Of(ctx.Machine).engines
	e := engines.Get().(*lua.Engine)
	defer engines.Put(e)
	e.SetLoadLimits(scriptRules(ctx))
	if err := do(e); err != nil {
		noteIfOverLimit(ctx, err)
		return "ERR " + err.Error()
	}
	return ""
}

// setLibrariesIfWriting replaces the libraries of group 0, and marks the shared state as changed. It does nothing outside an entry.
func setLibrariesIfWriting(ctx *machine.Context, f *scripts.Libraries) {
	if ctx.Writing {
		storeLibraries(ctx, f)
		ctx.State.SharedChanged()
	}
}

// storeLibraries replaces the libraries, and notes that for replicas.
func storeLibraries(ctx *machine.Context, f *scripts.Libraries) {
	changingStore(ctx)
	storeOf(ctx.State).libraries = f
	replicas.Of(ctx.Machine).LibrariesChanged(f)
	ctx.Result.Changes++
}

func functionDeleteCommand(ctx *machine.Context) {
	name := string(ctx.Args[2])
	libraries := storeOf(ctx.State).libraries
	if !libraries.Has(name) {
		ctx.Out.Error(errNoLibrary)
		return
	}
	ctx.Spend(changeWork(ctx, libraries, libraries.Named(name)))
	setLibrariesIfWriting(ctx, libraries.Without(name))
	Of(ctx.Machine).deleted.add(name)
	ctx.Out.Status("OK")
}

func functionFlushCommand(ctx *machine.Context) {
	switch {
	case len(ctx.Args) > 3:
		ctx.Out.Error(call.ErrSubcommand(&ctx.Context))
	case len(ctx.Args) == 3 && !isFlushMode(ctx.Args[2]):
		ctx.Out.Error(errFunctionFlush)
	default:
		setLibrariesIfWriting(ctx, new(scripts.Libraries))
		ctx.Out.Status("OK")
	}
}

// FlushFunctions returns the item that deletes all function libraries.
func FlushFunctions() []byte { return machine.Item("function", "flush") }

func functionDumpCommand(ctx *machine.Context) {
	libraries := storeOf(ctx.State).libraries
	ctx.SpendBytes(4 * libraries.Bytes())
	ctx.Out.Bulk(snapshot.AppendFunctions(nil, libraries.Sources()))
}

// checkFunctionRestore keeps a payload that is damaged, or whose libraries cannot be loaded, out of the log.
func checkFunctionRestore(ctx *machine.Context) string {
	return onEngine(ctx, func(e *lua.Engine) error {
		_, err := loadPayload(ctx, e, ctx.Args[2])
		return err
	})
}

func functionRestoreCommand(ctx *machine.Context) {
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
	problem := onEngine(ctx, func(e *lua.Engine) (err error) {
		libraries, err = loadPayload(ctx, e, ctx.Args[2])
		if err == nil && policy != "FLUSH" {
			libraries, err = addLibraries(ctx, libraries, policy == "REPLACE")
		}
		return err
	})
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	setLibrariesIfWriting(ctx, libraries)
	ctx.Out.Status("OK")
}

// loadPayload returns the libraries of a payload of FUNCTION DUMP.
func loadPayload(ctx *machine.Context, e *lua.Engine, payload []byte) (*scripts.Libraries, error) {
	libraries := new(scripts.Libraries)
	err := snapshot.ErrPayload
	if ctx.AcceptsVersion(payload) {
		err = snapshot.EachFunction(payload, func(source []byte) (err error) {
			libraries, _, err = loadLibrary(ctx, e, libraries, source, false, nil)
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

// addLibraries returns the state's libraries plus those in added. If replace is set, the added libraries replace existing ones of the same
// name. Otherwise a duplicate name is an error.
func addLibraries(ctx *machine.Context, added *scripts.Libraries, replace bool) (*scripts.Libraries, error) {
	all := storeOf(ctx.State).libraries
	for _, l := range added.All() {
		if !all.Has(l.Name) {
			continue
		}
		if !replace {
			return nil, fmt.Errorf("Library %s already exists", l.Name) //nolint:staticcheck // Redis' words
		}
		ctx.Spend(changeWork(ctx, all, all.Named(l.Name)))
		all = all.Without(l.Name)
	}
	for _, l := range added.All() {
		ctx.Spend(changeWork(ctx, all, l))
		var err error
		all, err = all.With(l)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
