package scripting

import (
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The functions in this file implement some of the server's commands for scripts (command.Spec.InScript). A script runs on all nodes,
// so the replies depend on the log alone, and on nothing that differs between nodes.

// PingInScript implements PING.
func PingInScript(_ *Host, ctx *machine.Context) {
	switch len(ctx.Args) {
	case 1:
		ctx.Out.Status("PONG")
	case 2:
		ctx.Out.Bulk(ctx.Args[1])
	default:
		ctx.Out.Error(call.ErrArity(ctx.Name()))
	}
}

// EchoInScript implements ECHO.
func EchoInScript(_ *Host, ctx *machine.Context) { ctx.Out.Bulk(ctx.Args[1]) }

// TimeInScript implements TIME. Each run of a script has a time of its own, which does not advance while the script runs.
func TimeInScript(h *Host, ctx *machine.Context) {
	if h.time == 0 {
		time, ok := h.ctx.ScriptTime()
		h.ctx.UseUpTime(time)
		h.time = time
		h.lacksTime = !ok
	}
	const second = 1_000_000 // µs
	ctx.Out.Array(2)
	ctx.Out.Text(strconv.FormatInt(h.time/second, 10))
	ctx.Out.Text(strconv.FormatInt(h.time%second, 10))
}

// LastsaveInScript implements LASTSAVE. It returns the time of the script's entry, since everything before it is in the log.
func LastsaveInScript(_ *Host, ctx *machine.Context) { ctx.Out.Int(ctx.Now / 1000) }

// SelectInScript implements SELECT. It selects the database of the commands that the script calls after it.
func SelectInScript(h *Host, ctx *machine.Context) {
	n, ok := ctx.Integer(ctx.Args[1])
	if !ok {
		return
	}
	if n < 0 || n >= int64(len(ctx.State.Databases)) {
		ctx.Out.Error(call.ErrDBIndex)
		return
	}
	if !ctx.State.HasDatabase(int(n)) {
		ctx.OverLimit(call.ErrOtherGroup)
		return
	}
	h.db = int(n)
	ctx.Out.Status("OK")
}

// WaitInScript implements WAIT. It always reports 0 replicas, because the real number would differ between nodes.
func WaitInScript(_ *Host, ctx *machine.Context) {
	if !ctx.Dialect().Scripts.CallsBlocking {
		ctx.Out.Error(call.ErrScriptForbidden)
	} else if _, ok := ctx.Integer(ctx.Args[1]); ok && checkWaitTimeout(ctx, ctx.Args[2]) {
		ctx.Out.Int(0)
	}
}

// WaitAOFInScript implements WAITAOF. Like WaitInScript, it always reports 0.
func WaitAOFInScript(_ *Host, ctx *machine.Context) {
	local, localOK := number.ParseInt(ctx.Args[1])
	replicas, replicasOK := number.ParseInt(ctx.Args[2])
	switch {
	case !ctx.Dialect().Scripts.CallsBlocking:
		ctx.Out.Error(call.ErrScriptForbidden)
	case !localOK:
		ctx.Out.Error(call.ErrNotInteger)
	case local != 0 && local != 1:
		ctx.Out.Error(errWaitLocal)
	case !replicasOK || replicas < 0:
		ctx.Out.Error(errWaitReplicas)
	case checkWaitTimeout(ctx, ctx.Args[3]):
		ctx.Out.Array(2)
		ctx.Out.Int(0)
		ctx.Out.Int(0)
	}
}

// checkWaitTimeout reports whether arg is a valid timeout in ms. Otherwise it answers with an error.
func checkWaitTimeout(ctx *machine.Context, arg []byte) bool {
	ms, ok := number.ParseInt(arg)
	switch {
	case !ok:
		ctx.Out.Error(errWaitTimeout)
	case ms < 0:
		ctx.Out.Error(call.ErrTimeoutNegative)
	case ms > math.MaxInt64-ctx.Now:
		ctx.Out.Error(errWaitRange)
	default:
		return true
	}
	return false
}

// InfoInScript implements INFO, but only the sections that are the same on all nodes.
func InfoInScript(_ *Host, ctx *machine.Context) {
	wanted := func(section string) bool {
		selected := len(ctx.Args) == 1
		for _, a := range ctx.Args[1:] {
			selected = selected || command.IsWord(a, strings.ToUpper(section)) || command.IsWord(a, "ALL") ||
				command.IsWord(a, "EVERYTHING") || command.IsWord(a, "DEFAULT")
		}
		return selected
	}
	var sections []string
	if wanted("server") {
		sections = append(sections, "# Server\r\nredis_version:"+ctx.Dialect().Release+"\r\nredis_mode:standalone\r\narch_bits:64\r\n")
	}
	if wanted("keyspace") {
		text := "# Keyspace\r\n"
		for i, db := range ctx.State.Databases {
			if db.Len() > 0 {
				text += "db" + strconv.Itoa(i) + ":keys=" + strconv.Itoa(db.Len()) + ",expires=" + strconv.Itoa(db.Expires()) +
					",avg_ttl=" + strconv.FormatInt(db.AverageTTL(ctx.Now), 10) + "\r\n"
			}
		}
		sections = append(sections, text)
	}
	ctx.Out.Verbatim("txt", strings.Join(sections, "\r\n"))
}

// DebugInScript implements DEBUG PROTOCOL and DEBUG SLEEP. Scripts may call DEBUG only after DEBUG SET-DISABLE-DENY-SCRIPTS. SLEEP is
// charged as many instructions as a script would execute in the given time, and takes about that long. The script's clock does not advance
// during the sleep.
func DebugInScript(h *Host, ctx *machine.Context) {
	word := strings.ToLower(string(ctx.Args[1]))
	switch {
	case word == "protocol" && len(ctx.Args) == 3 && command.IsWord(ctx.Args[2], "ATTRIB"):
		ctx.Out.Text("Some real reply following the attribute") // scripts do not see attributes
	case word == "protocol" && len(ctx.Args) == 3:
		DebugProtocol(strings.ToLower(string(ctx.Args[2])), ctx.Out)
	case word == "sleep" && len(ctx.Args) == 3:
		seconds, err := strconv.ParseFloat(string(ctx.Args[2]), 64)
		if err != nil || !(seconds >= 0 && seconds < 1e6) {
			ctx.Out.Error(call.ErrNotFloat)
			return
		}
		steps := int64(seconds * lua.StepsPerSecond)
		for range min(steps, ctx.State.Settings.LuaSteps) {
			for range 8 { // about as long as one instruction takes
				h.ctx.Random.Uint64()
			}
		}
		h.answer.Work(steps)
		ctx.Out.Status("OK")
	default:
		ctx.Out.Error(call.ErrScriptForbidden)
	}
}

// DebugProtocol answers with a sample value of the given kind, as DEBUG PROTOCOL does. Attributes and push messages need a connection, so
// they are errors here.
func DebugProtocol(kind string, out reply.Sink) {
	switch kind {
	case "string":
		out.Text("Hello World")
	case "integer":
		out.Int(12345)
	case "double":
		out.Double(3.141)
	case "bignum":
		out.BigNumber("1234567999999999999999999999999999999")
	case "null":
		out.Null()
	case "array":
		out.Array(3)
		writeCount(out, 3)
	case "set":
		out.Set(3)
		writeCount(out, 3)
	case "map":
		out.Map(3)
		for i := range 3 {
			out.Int(int64(i))
			out.Bool(i == 1)
		}
	case "verbatim":
		out.Verbatim("txt", "This is a verbatim\nstring")
	case "true", "false":
		out.Bool(kind == "true")
	case "push":
		out.Error("ERR RESP2 is not supported by this command")
	default:
		out.Error("ERR Wrong protocol type name. Please use one of the following: string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false")
	}
}

func writeCount(out reply.Sink, n int) {
	for i := range n {
		out.Int(int64(i))
	}
}
