package server

import (
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// nodeHandlers returns the handlers of commands that package fsm declares with the rest of their family, but that each node
// answers itself. The keys are the full names of the commands.
func nodeHandlers() map[string]handler {
	return map[string]handler{
		"function|kill":  scriptKillCommand,
		"function|stats": functionStatsCommand,
		"script|debug":   scriptDebugCommand,
		"script|kill":    scriptKillCommand,
	}
}

func scriptKillCommand(s *session, args [][]byte, out reply.Sink) {
	if text := s.srv.node.KillScripts(command.IsWord(args[0], "FUNCTION")); text != "" {
		out.Error(text)
		return
	}
	out.Status("OK")
}

// functionStatsCommand describes the function that runs on this node, and counts libraries and functions. While a script that is
// not a function is overdue, it replies with the same error as other commands.
func functionStatsCommand(s *session, _ [][]byte, out reply.Sink) {
	if r := s.srv.node.Overdue(); r != nil && !r.Function {
		out.Error(errs.BusyText(r))
		return
	}
	out.Map(2)
	out.Text("running_script")
	if words, began := s.srv.node.Scripts.Function(); words == nil {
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
	s.awaitState()
	libraries, functions := s.srv.node.Machine.FunctionCounts()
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
func scriptDebugCommand(_ *session, args [][]byte, out reply.Sink) {
	switch {
	case command.IsWord(args[2], "NO"):
		out.Status("OK")
	case command.IsWord(args[2], "YES"), command.IsWord(args[2], "SYNC"):
		out.Error(errs.NoDebugger)
	default:
		out.Error(errs.DebugWord)
	}
}
