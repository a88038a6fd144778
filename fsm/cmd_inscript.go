package fsm

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/lua"
)

// The functions in this file are commands of the server as scripts run them (command.Spec.InScript). A script runs on all nodes,
// so the answers depend on the log alone, and on nothing that differs between nodes.

// PingInScript is PING.
func PingInScript(_ *scripting, ctx *commandContext) {
	switch len(ctx.args) {
	case 1:
		ctx.out.Status("PONG")
	case 2:
		ctx.out.Bulk(ctx.args[1])
	default:
		ctx.out.Error(errArity(ctx.name()))
	}
}

// EchoInScript is ECHO.
func EchoInScript(_ *scripting, ctx *commandContext) { ctx.out.Bulk(ctx.args[1]) }

// TimeInScript is TIME. It returns the time of the script's entry, and in a script that reads, that of the last entry.
func TimeInScript(_ *scripting, ctx *commandContext) {
	const second = 1000
	ctx.out.Array(2)
	ctx.out.Text(strconv.FormatInt(ctx.now/second, 10))
	ctx.out.Text(strconv.FormatInt(ctx.now%second*1000, 10))
}

// LastsaveInScript is LASTSAVE. It returns the time of the script's entry, since everything before it is in the log.
func LastsaveInScript(_ *scripting, ctx *commandContext) { ctx.out.Int(ctx.now / 1000) }

// SelectInScript is SELECT. It selects the database of the commands that the script calls after it.
func SelectInScript(h *scripting, ctx *commandContext) {
	n, ok := ctx.integer(ctx.args[1])
	if !ok {
		return
	}
	if n < 0 || n >= int64(len(ctx.state.databases)) {
		ctx.out.Error(errDBIndex)
		return
	}
	if !ctx.state.hasDatabase(int(n)) {
		ctx.out.Error(errOtherGroup)
		return
	}
	h.db = int(n)
	ctx.out.Status("OK")
}

// InfoInScript is INFO with the sections that are the same on all nodes.
func InfoInScript(_ *scripting, ctx *commandContext) {
	wanted := func(section string) bool {
		all := len(ctx.args) == 1
		for _, a := range ctx.args[1:] {
			all = all || command.IsWord(a, strings.ToUpper(section)) || command.IsWord(a, "ALL") ||
				command.IsWord(a, "EVERYTHING") || command.IsWord(a, "DEFAULT")
		}
		return all
	}
	var parts []string
	if wanted("server") {
		parts = append(parts, "# Server\r\nredis_version:"+redisVersion+"\r\nredis_mode:standalone\r\narch_bits:64\r\n")
	}
	if wanted("keyspace") {
		text := "# Keyspace\r\n"
		for i, db := range ctx.state.databases {
			if db.Len() > 0 {
				text += "db" + strconv.Itoa(i) + ":keys=" + strconv.Itoa(db.Len()) + ",expires=" + strconv.Itoa(db.Expires()) +
					",avg_ttl=" + strconv.FormatInt(db.AverageTTL(ctx.now), 10) + "\r\n"
			}
		}
		parts = append(parts, text)
	}
	ctx.out.Verbatim("txt", strings.Join(parts, "\r\n"))
}

// DebugInScript is DEBUG PROTOCOL and DEBUG SLEEP. Scripts may call DEBUG after DEBUG SET-DISABLE-DENY-SCRIPTS only. SLEEP counts
// as many instructions as a script executes in that time, and takes about as long. The script's clock does not advance then.
func DebugInScript(h *scripting, ctx *commandContext) {
	switch word := strings.ToLower(string(ctx.args[1])); {
	case word == "protocol" && len(ctx.args) == 3 && command.IsWord(ctx.args[2], "ATTRIB"):
		ctx.out.Text("Some real reply following the attribute") // scripts do not see attributes
	case word == "protocol" && len(ctx.args) == 3:
		DebugProtocol(strings.ToLower(string(ctx.args[2])), ctx.out)
	case word == "sleep" && len(ctx.args) == 3:
		seconds, err := strconv.ParseFloat(string(ctx.args[2]), 64)
		if err != nil || !(seconds >= 0 && seconds < 1e6) {
			ctx.out.Error(errNotFloat)
			return
		}
		steps := int64(seconds * lua.StepsPerSecond)
		for range min(steps, ctx.state.parameters.luaSteps) {
			for range 8 { // about what the interpreter takes for one
				h.ctx.random.Uint64()
			}
		}
		h.answer.Work(steps)
		ctx.out.Status("OK")
	default:
		ctx.out.Error(errScriptForbidden)
	}
}
