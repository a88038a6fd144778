package admin

import (
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Scripts implements the subcommands of SCRIPT and FUNCTION that concern the scripts running on this node.
type Scripts struct {
	Node *core.Node
}

// Handlers returns the handlers of commands that package fsm declares with the rest of their family, but that each node
// answers itself. The keys are the full names of the commands.
func (sc *Scripts) Handlers() map[string]session.Handler {
	return map[string]session.Handler{
		"function|kill":  sc.scriptKillCommand,
		"function|stats": sc.functionStatsCommand,
		"script|debug":   scriptDebugCommand,
		"script|kill":    sc.scriptKillCommand,
	}
}

func (sc *Scripts) scriptKillCommand(_ session.Caller, args [][]byte, out reply.Sink) {
	if problem := sc.Node.KillScripts(command.IsWord(args[0], "FUNCTION")); problem != "" {
		out.Error(problem)
		return
	}
	out.Status("OK")
}

// functionStatsCommand describes the function that runs on this node, and counts libraries and functions. While a script that is not a
// function has exceeded busy-reply-threshold, it replies with BUSY, as other commands do.
func (sc *Scripts) functionStatsCommand(caller session.Caller, _ [][]byte, out reply.Sink) {
	if r := sc.Node.Overdue(); r != nil && !r.Function {
		out.Error(errs.BusyText(r))
		return
	}
	out.Map(2)
	out.Text("running_script")
	if words, began := sc.Node.Scripts.Function(); words == nil {
		out.Null()
	} else {
		out.Map(3)
		out.Text("name")
		out.Text(words[1])
		out.Text("command")
		out.Array(len(words))
		for _, w := range words {
			out.Text(w)
		}
		out.Text("duration_ms")
		out.Int(time.Since(began).Milliseconds())
	}
	caller.AwaitState()
	libraries, functions := sc.Node.Machine.FunctionCounts()
	out.Text("engines")
	out.Map(1)
	out.Text("LUA")
	out.Map(2)
	out.Text("libraries_count")
	out.Int(int64(libraries))
	out.Text("functions_count")
	out.Int(int64(functions))
}

// scriptDebugCommand accepts NO only, because there is no debugger.
func scriptDebugCommand(_ session.Caller, args [][]byte, out reply.Sink) {
	switch {
	case command.IsWord(args[2], "NO"):
		out.Status("OK")
	case command.IsWord(args[2], "YES"), command.IsWord(args[2], "SYNC"):
		out.Error(errs.NoDebugger)
	default:
		out.Error(errs.DebugWord)
	}
}
