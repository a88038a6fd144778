package lua

import (
	"crypto/sha1"
	"encoding/hex"
	"io"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Levels of redis.log.
const (
	logDebug = iota
	logVerbose
	logNotice
	logWarning
)

// Flags of redis.set_repl.
const (
	replAOF     = 1
	replReplica = 2
)

// openRedis returns the redis library.
func openRedis(e *Engine) *lua.LTable {
	t := e.table(map[string]function{
		"call":               redisCall,
		"pcall":              redisPCall,
		"error_reply":        redisErrorReply,
		"status_reply":       redisStatusReply,
		"sha1hex":            redisSHA1,
		"log":                redisLog,
		"setresp":            redisSetResp,
		"set_repl":           redisSetRepl,
		"acl_check_cmd":      redisACLCheck,
		"replicate_commands": redisReplicateCommands,
		"breakpoint":         redisBreakpoint,
		"debug":              redisDebug,
	})
	for _, constant := range []struct { // not a map, whose random order would be visible in pairs
		name  string
		value int
	}{
		{"LOG_DEBUG", logDebug}, {"LOG_VERBOSE", logVerbose}, {"LOG_NOTICE", logNotice}, {"LOG_WARNING", logWarning},
		{"REPL_NONE", 0}, {"REPL_AOF", replAOF}, {"REPL_SLAVE", replReplica}, {"REPL_REPLICA", replReplica},
		{"REPL_ALL", replAOF | replReplica}, {"REDIS_VERSION_NUM", e.dialect.ReleaseNumber},
	} {
		t.RawSetString(constant.name, lua.LNumber(constant.value))
	}
	t.RawSetString("REDIS_VERSION", lua.LString(e.dialect.Release))
	if e.dialect.Scripts.ValkeyConstants {
		addValkeyConstants(t)
	}
	return t
}

func redisCall(e *Engine, L *lua.LState) int  { return e.callCommand(L, true) }
func redisPCall(e *Engine, L *lua.LState) int { return e.callCommand(L, false) }

// callCommand runs a command of the server and pushes its reply. If raise is true, an error reply is raised as a Lua error instead.
func (e *Engine) callCommand(L *lua.LState, raise bool) int {
	problem := ""
	words, ok := e.commandArguments(L)
	switch {
	case !ok:
		problem = errArguments
	case len(words) == 0:
		problem = errNoArguments
	}
	if problem != "" {
		t := e.errorReply(L, "ERR "+problem)
		if raise {
			L.Error(t, 0)
		}
		L.Push(t)
		return 1
	}
	size := 0
	for _, w := range words {
		size += len(w)
	}
	e.countSteps(L, stepsOfCommand+size/bytesPerStep)
	var result lua.LValue
	var failed bool
	if e.recording.mode == replaying {
		result, failed = e.replayCommand(L, words)
	} else {
		result, failed = e.runCommand(L, words)
	}
	if failed && raise {
		L.Error(result, 0)
	}
	L.Push(result)
	return 1
}

// runCommand lets the Host run a command, and counts the cost. It returns the reply, and whether that is an error.
func (e *Engine) runCommand(L *lua.LState, words [][]byte) (result lua.LValue, failed bool) {
	e.reply = commandReply{protocol: e.protocol, dialect: e.dialect, result: lua.LNil, maxCost: e.memory, stepsLeft: e.steps,
		countAll: e.limits.CountAll, countRest: e.limits.CountRest, large: e.limits.Large, open: e.reply.open[:0],
		ignored: threadOf(L).inside.CurrentFrame.NRet == 0}
	if e.limits.Large { // the memory counted so far may be garbage, so allow up to the whole limit
		e.reply.maxCost = e.limits.Memory
	}
	proceed := e.callHost(words, &e.reply)
	out, result := &e.reply, e.reply.result
	out.result = nil
	e.countMemory(L, int(out.cost))
	e.countSteps(L, int(out.steps))
	if !proceed {
		e.halted = abandoned
		e.unwind(L)
	}
	if e.recording.mode == recordingCommands {
		e.recordCommand(L, words, result)
	}
	return result, out.failed != ""
}

// callHost lets the Host run a command. The interpreter recovers from all panics, so callHost records a panic in the Host, and
// Engine.execute raises it again.
func (e *Engine) callHost(words [][]byte, out *commandReply) (proceed bool) {
	defer func() {
		if p := recover(); p != nil {
			e.halted = broken
			e.panicked = p
			panic(p)
		}
	}()
	return e.host.Call(words, out)
}

func redisErrorReply(e *Engine, L *lua.LState) int {
	text, ok := L.Get(1).(lua.LString)
	if !ok || L.GetTop() != 1 {
		L.Push(e.errorReply(L, "ERR wrong number or type of arguments"))
		return 1
	}
	e.countScanning(L, string(text))
	e.countMemoryLevel1(L, len(text))
	line := normalizeError(strings.TrimPrefix(string(text), "-"))
	if len(line) < len(text) {
		line = e.copySubstring(line).String()
	}
	L.Push(e.errorReply(L, line))
	return 1
}

func redisStatusReply(e *Engine, L *lua.LState) int {
	text, ok := L.Get(1).(lua.LString)
	if !ok || L.GetTop() != 1 {
		L.Push(e.errorReply(L, "ERR wrong number or type of arguments"))
		return 1
	}
	t := e.newTable(L, 0, 1)
	vm.Set(t, lua.LString("ok"), text)
	L.Push(t)
	return 1
}

func redisSHA1(e *Engine, L *lua.LState) int {
	if L.GetTop() != 1 {
		e.failReply(L, "ERR wrong number of arguments")
	}
	text, _ := textOf(L.Get(1))
	sum := sha1.New()
	e.countStepsLevel1(L, stepsOfKey)
	e.countSteps(L, len(text)/bytesPerStep)
	for len(text) > 0 { // in pieces, so that the run can be stopped
		n := min(len(text), 1<<20)
		e.countStepsLevel1(L, n/bytesPerStep)
		_, _ = io.WriteString(sum, text[:n]) // never fails
		text = text[n:]
	}
	L.Push(lua.LString(hex.EncodeToString(sum.Sum(nil))))
	return 1
}

func redisLog(e *Engine, L *lua.LState) int {
	if L.GetTop() < 2 {
		e.failReply(L, "ERR redis.log() requires two arguments or more.")
	}
	n, ok := e.numberOf(L, L.Get(1))
	if !ok {
		e.failReply(L, "ERR First argument must be a number (log level).")
	}
	level := int(clib.ToInt64(n))
	if level < logDebug || level > logWarning {
		e.failReply(L, e.dialect.Scripts.ErrLogLevel)
	}
	var line []byte
	for i := 2; i <= L.GetTop(); i++ {
		text, ok := textOf(L.Get(i))
		if !ok {
			continue
		}
		e.countTemporary(L, 2*len(text)+1)
		e.countStepsLevel1(L, 1+len(text)/scannedBytesPerStep)
		if i > 2 {
			line = bigcopy.Append(line, " ")
		}
		line = bigcopy.Append(line, text)
	}
	if e.recording.mode != replaying { // the first run has logged it
		e.host.Log(level, vm.StringOf(line))
	}
	return 0
}

func redisSetResp(e *Engine, L *lua.LState) int {
	if L.GetTop() != 1 {
		e.failReply(L, "ERR redis.setresp() requires one argument.")
	}
	n, _ := e.numberOf(L, L.Get(1))
	if n := clib.ToInt64(n); n != 2 && n != 3 {
		e.failReply(L, "ERR RESP version must be 2 or 3.")
	}
	e.protocol = int(n)
	return 0
}

// redisSetRepl checks its argument as Redis does but has no effect: a script cannot choose where its writes go,
// because the log contains the script itself, not its writes.
func redisSetRepl(e *Engine, L *lua.LState) int {
	if L.GetTop() != 1 {
		e.failReply(L, e.dialect.Scripts.ErrSetReplArity)
	}
	n, _ := e.numberOf(L, L.Get(1))
	if clib.ToInt64(n)&^(replAOF|replReplica) != 0 {
		e.failReply(L, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}

func redisACLCheck(e *Engine, L *lua.LState) int {
	words, ok := e.commandArguments(L)
	switch {
	case !ok:
		e.failReply(L, "ERR "+errArguments)
	case len(words) == 0:
		e.failReply(L, "ERR "+errNoArguments)
	}
	if h, ok := e.host.(arityChecker); ok && e.dialect.Scripts.ErrCheckArity != "" && h.WrongArity(words) {
		e.failReply(L, e.dialect.Scripts.ErrCheckArity)
	}
	known, permitted, steps := e.host.CheckPermission(words, max(0, e.steps))
	if !known {
		e.failReply(L, "ERR Invalid command passed to redis.acl_check_cmd()")
	}
	e.countSteps(L, int(steps))
	L.Push(lua.LBool(permitted))
	return 1
}

func redisReplicateCommands(_ *Engine, L *lua.LState) int {
	L.Push(lua.LTrue)
	return 1
}

// redisBreakpoint returns false, as Redis does when no debugger is attached.
func redisBreakpoint(_ *Engine, L *lua.LState) int {
	L.Push(lua.LFalse)
	return 1
}

func redisDebug(*Engine, *lua.LState) int { return 0 }

// textOf returns v if it is a string, or its text if it is a number. It reports false for other types.
func textOf(v lua.LValue) (string, bool) {
	switch v := v.(type) {
	case lua.LString:
		return string(v), true
	case lua.LNumber:
		return formatNumber(float64(v)), true
	}
	return "", false
}

// numberOf returns v if it is a number, or its value if it is a numeric string. It reports false otherwise.
func numberOf(v lua.LValue) (float64, bool) {
	switch v := v.(type) {
	case lua.LNumber:
		return float64(v), true
	case lua.LString:
		return parseNumber(string(v))
	}
	return 0, false
}
