package server

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/running"
)

// errScriptKilled is the reply to a script that was killed, but has ended for another reason before it noticed that.
const errScriptKilled = "ERR Script killed by user with SCRIPT KILL..."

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
	if text := s.srv.killScripts(command.IsWord(args[0], "FUNCTION")); text != "" {
		out.Error(text)
		return
	}
	out.Status("OK")
}

// functionStatsCommand describes the function that runs on this node, and counts libraries and functions. While a script that is
// not a function is overdue, it replies with the same error as other commands.
func functionStatsCommand(s *session, _ [][]byte, out reply.Sink) {
	if r := s.srv.overdue(); r != nil && !r.Function {
		out.Error(busyText(r))
		return
	}
	out.Map(2)
	out.Text("running_script")
	if words, began := s.srv.scripts.Function(); words == nil {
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
	libraries, functions := s.srv.machine.FunctionCounts()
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
		out.Error(errNoDebugger)
	default:
		out.Error(errDebugWord)
	}
}

// scriptHandler returns the handler of a command that runs a script. On the leader, a script that may write runs as a read first:
// most scripts that find nothing to do end there, and need no log entry. At its first write the read is abandoned without any
// effect, and the script goes through the log.
func scriptHandler(e *commandInfo) handler {
	return func(s *session, args [][]byte, out reply.Sink) {
		e, args := s.prepareScript(s.group, e, args, false)
		hint := s.srv.machine.HintScript(e.spec, args)
		leads, refused := s.group.leads(), ""
		if !hint.ReadsOnly {
			refused = s.group.refusesWrite(e, args)
		}
		if !hint.ReadsOnly && refused == "" && (!leads || s.group.overMemory()) { // the item records that memory is short
			s.proposeScript(e, args, out)
			return
		}
		wrote, text := s.readScript(e, args, !hint.ReadsOnly && leads)
		if !hint.ReadsOnly {
			s.srv.scriptWrites.Record(hint.Name, wrote)
		}
		if wrote && refused == errNoLeader {
			refused = s.refusesWrite(e, args)
		}
		switch {
		case text != "":
			out.Error(text)
		case wrote && refused != "":
			out.Error(refused)
		case wrote && s.group.replicasError() != "":
			out.Error(errNoReplicas)
		case wrote:
			s.proposeScript(e, args, out)
		}
	}
}

// readScript runs a script as a read and replies. If the script tries to write, there is no reply and wrote is true. If first is
// set, the read takes the place of a write, and sees everything that was acknowledged before it.
func (s *session) readScript(e *commandInfo, args [][]byte, first bool) (wrote bool, text string) {
	if text := s.untimed(func() string { return s.awaitLevelAndACL(first) }); text != "" {
		return false, text
	}
	r := s.srv.scripts.Begin(e.spec.Script == command.ByFunction, false, args)
	calls := []fsm.Call{s.read(e, s.db, args, s.out, s.afterRead(s.remembers()))}
	calls[0].Interrupted = s.srv.interrupted(r)
	s.pushesInserted = false
	s.group.machine.Read(s.group.clockLag(), rand.Uint64(), calls)
	s.srv.scripts.End(r)
	if r.Killed() && (calls[0].Abandoned || calls[0].Refused) { // it has not noticed that, and would run again
		return false, errScriptKilled
	}
	if calls[0].Refused {
		s.out.RefuseSlot()
		return false, ""
	}
	s.replicateScript(calls[0])
	return calls[0].Abandoned, ""
}

// replicateScript replicates the source of an EVAL that ran as a read, so that EVALSHA finds it on all nodes.
func (s *session) replicateScript(c fsm.Call) {
	if c.Unfinished && !c.Abandoned && s.proposesUnfinished() {
		_, _ = s.proposeItem(fsm.KeepScript(c.Args[1]))
	}
}

// proposeScript runs a script through the log and replies.
func (s *session) proposeScript(e *commandInfo, args [][]byte, out reply.Sink) {
	item := s.scriptItem(e, args)
	if len(item) > s.srv.settings.maxItem {
		out.Error(errItemLength)
		return
	}
	replies, text := s.proposeItem(item)
	if text != "" {
		out.Error(text)
		return
	}
	s.out.WriteRaw(replies)
	s.out.errors += resp.CountErrors(replies)
}

// scriptItem returns the log item of a command that runs a script.
func (s *session) scriptItem(e *commandInfo, args [][]byte) []byte {
	return fsm.ForScript(s.user, s.appendItem(nil, e, s.remembers(), s.db, args))
}

// skipsTrialRead reports whether a script is proposed at once, in a batch with the writes around it, and not tried as a read.
func (s *session) skipsTrialRead(e *commandInfo, args [][]byte) bool {
	const frame = 128 // bytes of an item around a command
	g := s.localGroup(e, args)
	if g == nil || e.spec.IsRead() || g.overMemory() || g.disksFull() || s.srv.minReplicas() || !g.leads() ||
		logitem.Size(args)+len(s.user)+frame > s.srv.settings.maxItem {
		return false
	}
	hint := s.srv.machine.HintScript(e.spec, args)
	return !hint.ReadsOnly && s.srv.scriptWrites.Writes(hint.Name) && g.isPrepared(e, args)
}

// serveScripts makes the machine report the scripts in log entries, the commands that scripts call, and what they log.
func (s *Server) serveScripts(g *group) {
	var logged *running.Script // the one that runs as part of a log entry; the machine runs them one at a time
	g.machine.ServeScripts(fsm.ScriptHooks{
		Log:   s.logScript,
		Began: func(function bool, args [][]byte) { logged = s.scripts.Begin(function, true, args) },
		Ended: func() { s.scripts.End(logged) },

		Called:   s.countCall,
		Executed: g.calledByScript,
		Denied:   s.deniedScript,
		Repeated: s.stats.errors.Undo,
	})
}

// countCall counts a command that a script has called.
func (s *Server) countCall(spec *command.Spec, rejected bool, failed string) {
	if failed != "" {
		s.stats.errors.Add(failed)
	}
	e := s.commands.bySpec[spec]
	switch {
	case e == nil:
	case rejected:
		e.stats.Rejected.Add(1)
	default:
		e.stats.Calls.Add(1)
		if failed != "" {
			e.stats.Failed.Add(1)
		}
	}
}

// logScript writes a line of redis.log.
func (s *Server) logScript(level int, text string) {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelInfo - 1, slog.LevelInfo, slog.LevelWarn}
	s.log.Log(context.Background(), levels[level], text)
}

// overdue returns the oldest script if it has been running for longer than busy-reply-threshold, else nil.
func (s *Server) overdue() *running.Script { return s.scripts.Overdue(s.settings.busyLimit()) }

// killScripts stops the scripts, or the functions, that exceed busy-reply-threshold. It returns an error text for the client.
func (s *Server) killScripts(functions bool) string {
	switch killed, obstacle := s.scripts.TryKill(functions, s.settings.busyLimit()); {
	case killed:
		return ""
	case obstacle == nil:
		return errNotBusy
	case obstacle.Logged:
		return errUnkillable
	default:
		return busyText(obstacle)
	}
}

// interrupted returns a function that reports whether a reading script must stop: it was killed, or the server is closing.
func (s *Server) interrupted(r *running.Script) func() bool {
	return func() bool { return r.Killed() || s.ctx.Err() != nil }
}
