package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// Items about scripts that clients cannot send.
const (
	nameScript     = "redraft-script"
	nameKeepScript = "redraft-keep-script"
)

func scriptCommands() []*command.Spec {
	const (
		eval  = command.NoScript | command.Stale | command.SkipMonitor | command.NoMandatoryKeys
		write = eval | command.MayReplicate
		read  = eval | command.ReadOnly
		most  = "Depends on the script that is executed."
	)
	const source, digest = "script numkeys [key [key ...]] [arg [arg ...]]", "sha1 numkeys [key [key ...]] [arg [arg ...]]"
	keys := command.KeyNum(2, command.RW|command.Access|command.Update)
	keysRead := command.KeyNum(2, command.RO|command.Access)
	return []*command.Spec{
		{Name: "eval", Usage: source, Group: "scripting", Since: "2.6.0", Complexity: most,
			Summary: "Run a Lua script", Flags: write, Keys: keys, Handler: handler(evalCommand), Script: command.BySource},
		{Name: "evalsha", Usage: digest, Group: "scripting", Since: "2.6.0", Complexity: most,
			Summary: "Run a Lua script from the script cache", Flags: write, Keys: keys, Handler: handler(evalshaCommand), Script: command.ByDigest},
		{Name: "eval_ro", Usage: source, Group: "scripting", Since: "7.0.0", Complexity: most,
			Summary: "Run a Lua script that does not write", Flags: read, Keys: keysRead, Handler: handler(evalCommand), Script: command.BySource},
		{Name: "evalsha_ro", Usage: digest, Group: "scripting", Since: "7.0.0", Complexity: most,
			Summary: "Run a Lua script from the script cache that does not write", Flags: read, Keys: keysRead, Handler: handler(evalshaCommand), Script: command.ByDigest},
		{Name: "script", Group: "scripting", Since: "2.6.0", Summary: "Manage the script cache", Sub: scriptSubcommands(),
			Spread: command.Spread{Scope: command.ScopeShared}},
		{Name: nameScript, Usage: "user item", Group: "scripting", Flags: command.Write | command.Internal,
			Summary: "Run a command that runs a script, for a user", Handler: handler(scriptCommand),
			Hooks: internalHooks{check: (*Machine).checkScript, script: true, carriesShortage: true,
				guarded: func(args [][]byte) [][]byte { return args[2:3] }}},
		{Name: nameKeepScript, Usage: "script", Group: "scripting", Flags: command.Write | command.Internal,
			Summary: "Add a script that EVAL has run to the script cache", Handler: handler(keepScriptCommand)},
	}
}

func scriptSubcommands() []*command.Spec {
	const (
		flags = command.NoScript
		write = flags | command.MayReplicate | command.AllGroups
	)
	return []*command.Spec{
		{Name: "debug", Usage: "<YES | SYNC | NO>", Since: "3.2.0", Complexity: "O(1)",
			Summary: "Set the mode of the script debugger, which does not exist here", Flags: flags, Handler: handler(nodeOnlyCommand),
			Differs: "There is no debugger: YES and SYNC are refused."},
		{Name: "exists", Usage: "sha1 [sha1 ...]", Since: "2.6.0", Complexity: "O(N) for N digests",
			Summary: "Check which scripts are in the script cache", Flags: flags,
			Tips: []string{"request_policy:all_shards", "response_policy:agg_logical_and"}, Handler: handler(scriptExistsCommand)},
		{Name: "flush", Usage: "[ASYNC | SYNC]", Since: "2.6.0", Complexity: "O(N) for N scripts in the cache",
			Summary: "Remove all scripts from the script cache", Flags: write,
			Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}, Handler: handler(scriptFlushCommand)},
		{Name: "kill", Since: "2.6.0", Complexity: "O(1)", Summary: "Stop a script that has been running for too long",
			Flags: flags | command.AllowBusy, Tips: []string{"request_policy:all_shards", "response_policy:one_succeeded"}, Handler: handler(nodeOnlyCommand)},
		{Name: "load", Usage: "script", Since: "2.6.0", Complexity: "O(N) for N bytes of the script",
			Summary: "Add a script to the script cache", Flags: write | command.Stale, Check: checker(checkScriptLoad),
			Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}, Handler: handler(scriptLoadCommand)},
		{Name: "show", Usage: "sha1", Since: "8.0.0", Complexity: "O(N) for N bytes of the script", Level: call.LevelRedis8,
			Summary: "Return the source of a script in the script cache", Flags: flags | command.Stale, Handler: handler(scriptShowCommand),
			Differs: "It is a command of Valkey."},
		command.HelpSub("5.0.0", call.Handler(call.Help)),
	}
}

// nodeOnlyCommand is the handler of subcommands that a node answers without its machine.
func nodeOnlyCommand(ctx *commandContext) { ctx.Out.Error(errNodes) }

// ForScript returns an item that executes item, a command that runs a script, with the rights of a user.
func ForScript(user string, item []byte) []byte {
	args := [][]byte{[]byte(nameScript), []byte(user), item}
	return logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args)
}

// KeepScript returns an item that adds a script to the cache. It is for a script that Read has evaluated (Call.Unfinished).
func KeepScript(source []byte) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameKeepScript), source})
}

// A CachedScript says what the script cache has for a digest.
type CachedScript struct {
	Found   bool
	Source  string
	Flushes uint64 // the number of SCRIPT FLUSH commands that this machine knows of
}

// FindScript looks for a digest in the script cache. It waits for the read lock.
func (m *Machine) FindScript(digest []byte) CachedScript {
	m.mu.RLock()
	defer m.mu.RUnlock()
	c := CachedScript{Flushes: m.state.shared.scriptFlushes}
	if s := m.state.scripts.Find(digest); s != nil {
		c.Found, c.Source = true, s.Source
	}
	return c
}

// ScriptFlushes returns CachedScript.Flushes after the last entry. It takes no lock.
func (m *Machine) ScriptFlushes() uint64 { return m.scriptFlushes.Load() }

// ScriptDigest returns the digest under which the script cache has a source.
func ScriptDigest(source []byte) []byte { return []byte(lua.Digest(source)) }

// WithSource returns the command that does the same as one that names a script by its digest, but contains the source. It does not
// change args.
func WithSource(spec *command.Spec, args [][]byte, source string) [][]byte {
	name := "eval"
	if spec.IsRead() {
		name = "eval_ro"
	}
	return append([][]byte{[]byte(name), []byte(source)}, args[2:]...)
}

// scriptCommand executes the item in its arguments; see ForScript.
func scriptCommand(ctx *commandContext) {
	user := string(ctx.Args[1])
	spec, args, h, err := ctx.machine.readItem(ctx.Args[2], ctx.Args[:0])
	if err != nil {
		panic("fsm: " + err.Error())
	}
	m, outer := ctx.machine, ctx.machine.author
	if h.Author != nil {
		m.author = h.Author
	}
	ctx.user = user
	ctx.partial = h.Partial
	ctx.tracked = h.Tracked
	ctx.Access.Imports = h.Imports
	ctx.Spec = spec
	ctx.Args = args
	ctx.DBNumber = h.DB
	ctx.DB = ctx.state.Databases[h.DB]
	spec.Handler.(call.Handler)(&ctx.Context)
	if h.Tracked && ctx.reads && m.tracker != nil && m.author != nil {
		m.tracker.Read(m.author, spec, args)
	}
	m.author = outer
}

// checkScript checks the arguments of such an item like CheckItem.
func (m *Machine) checkScript(args [][]byte) error {
	spec, _, _, err := m.readItem(args[2], nil)
	if err == nil && spec.Group != "scripting" || err == nil && spec.Is(command.Internal) {
		err = errNested
	}
	return err
}

func keepScriptCommand(ctx *commandContext) {
	s, err := ctx.compile(ctx.Args[1])
	if err != nil {
		ctx.Out.Error("ERR " + err.Error())
		return
	}
	ctx.keepScript(s)
	ctx.Out.Status("OK")
}

// keepScript adds a script of EVAL to the cache, and counts those that it evicts.
func (ctx *commandContext) keepScript(s *lua.Script) {
	cache := &ctx.state.scripts
	if cache.Find([]byte(s.SHA)) != nil {
		return
	}
	_, before := cache.Counts()
	cache.AddEvaluated(s, ctx.CountsAll())
	_, after := cache.Counts()
	ctx.machine.evictedScripts += uint64(before + 1 - after)
}

// evalCommand runs a script and keeps its source in the cache.
func evalCommand(ctx *commandContext) {
	numkeys, ok := ctx.scriptKeys(call.ErrNotInteger)
	if !ok {
		return
	}
	source := ctx.Args[1]
	s := ctx.state.scripts.Find([]byte(lua.Digest(source)))
	if s == nil {
		var err error
		s, err = ctx.compile(source)
		if err != nil {
			ctx.Out.Error("ERR " + err.Error())
			return
		}
		if ctx.Writing {
			ctx.keepScript(s)
		} else {
			ctx.Result.Unfinished = true
		}
	}
	if ctx.state.Foreign { // the server will send EVALSHA, so the script must stay in the cache
		ctx.state.scripts.AddLoaded(s, true)
	}
	ctx.evaluate(s, numkeys)
}

// evalshaCommand runs a script of the cache.
func evalshaCommand(ctx *commandContext) {
	if len(ctx.Args[1]) != 40 {
		ctx.Out.Error(errNoScript)
		return
	}
	numkeys, ok := ctx.scriptKeys(call.ErrNotInteger)
	if !ok {
		return
	}
	s := ctx.state.scripts.Find(ctx.Args[1])
	if s == nil {
		ctx.Out.Error(errNoScript)
		return
	}
	ctx.evaluate(s, numkeys)
}

// compile compiles a script and counts the work.
func (ctx *commandContext) compile(source []byte) (*lua.Script, error) {
	ctx.Spend(workCompile(len(source)))
	return lua.CompileFor(source, ctx.scriptRules(), func(steps int64) {
		if ctx.CountsAll() {
			ctx.Spend(steps)
		}
	})
}

// workCompile returns the work of compiling a source of size bytes, without that of looking up names.
func workCompile(size int) int64 { return 500 + 20*int64(size) }

// scriptKeys parses the number of a script's arguments that are keys, or answers with an error: with notNumber if it is not
// an integer.
func (ctx *commandContext) scriptKeys(notNumber string) (int, bool) {
	n, ok := number.ParseInt(ctx.Args[2])
	switch {
	case !ok:
		ctx.Out.Error(notNumber)
		return 0, false
	case n > int64(len(ctx.Args)-3):
		ctx.Out.Error(call.ErrTooManyKeys)
		return 0, false
	case n < 0:
		ctx.Out.Error(errNegativeKeys)
		return 0, false
	}
	return int(n), true
}

func (ctx *commandContext) evaluate(s *lua.Script, numkeys int) {
	readOnly := ctx.Spec.IsRead()
	if readOnly && s.Flags.Declared && !s.Flags.NoWrites {
		ctx.Out.Error(errScriptWrites)
		return
	}
	if ctx.Writing && ctx.Dialect().Scripts.KeepsUsed {
		ctx.state.scripts.Touch(s)
	}
	ctx.runScript(s, readOnly, numkeys)
}

func scriptExistsCommand(ctx *commandContext) {
	ctx.Out.Array(len(ctx.Args) - 2)
	for _, digest := range ctx.Args[2:] {
		if ctx.state.scripts.Find(digest) != nil {
			ctx.Out.Int(1)
		} else {
			ctx.Out.Int(0)
		}
	}
}

func scriptShowCommand(ctx *commandContext) {
	s := ctx.state.scripts.Find(ctx.Args[2])
	if s == nil {
		ctx.Out.Error(errNoScript)
		return
	}
	ctx.SpendBytes(len(s.Source))
	ctx.Out.Text(s.Source)
}

func scriptFlushCommand(ctx *commandContext) {
	if len(ctx.Args) > 3 || len(ctx.Args) == 3 && !command.IsWord(ctx.Args[2], "ASYNC") && !command.IsWord(ctx.Args[2], "SYNC") {
		ctx.Out.Error(errScriptFlush)
		return
	}
	if ctx.Writing {
		ctx.state.scripts = scripts.Cache{}
		if ctx.state.Level >= call.LevelGroups {
			ctx.state.shared.scriptFlushes++
			ctx.state.sharedChanged()
		}
	}
	ctx.Out.Status("OK")
}

// checkScriptLoad keeps a source that does not compile out of the log.
func checkScriptLoad(ctx *commandContext) string {
	if _, err := ctx.compile(ctx.Args[2]); err != nil {
		return "ERR " + err.Error()
	}
	return ""
}

func scriptLoadCommand(ctx *commandContext) {
	s, err := ctx.compile(ctx.Args[2])
	switch {
	case err != nil:
		ctx.Out.Error("ERR " + err.Error())
	case ctx.state.scripts.AddLoaded(s, ctx.CountsAll()):
		ctx.Out.Text(s.SHA)
	case ctx.state.Level >= call.LevelSizes:
		ctx.Out.Error(errScriptsFull + ". The scripts would take " + ctx.state.scripts.Excess(s))
	default:
		ctx.Out.Error(errScriptsFull)
	}
}
