package server

import (
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/resp"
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

// scriptHandler returns the handler of a command that runs a script. On the leader, a script that may write runs as a read first:
// most scripts that find nothing to do end there, and need no log entry. At its first write the read is abandoned without any
// effect, and the script goes through the log.
func scriptHandler(e *commands.Info) handler {
	return func(s *session, args [][]byte, out reply.Sink) {
		e, args := s.prepareScript(s.group, e, args, false)
		hint := s.srv.node.Machine.HintScript(e.Spec, args)
		leads, refused := s.group.Leads(), ""
		if !hint.ReadsOnly {
			refused = s.group.RefusesWrite(e, args)
		}
		if !hint.ReadsOnly && refused == "" && (!leads || s.group.OverMemory()) { // the item records that memory is short
			s.proposeScript(e, args, out)
			return
		}
		wrote, text := s.readScript(e, args, !hint.ReadsOnly && leads)
		if !hint.ReadsOnly {
			s.srv.node.ScriptWrites.Record(hint.Name, wrote)
		}
		if wrote && refused == errs.NoLeader {
			refused = s.refusesWrite(e, args)
		}
		switch {
		case text != "":
			out.Error(text)
		case wrote && refused != "":
			out.Error(refused)
		case wrote && s.group.ReplicasError() != "":
			out.Error(errs.NoReplicas)
		case wrote:
			s.proposeScript(e, args, out)
		}
	}
}

// readScript runs a script as a read and replies. If the script tries to write, there is no reply and wrote is true. If first is
// set, the read takes the place of a write, and sees everything that was acknowledged before it.
func (s *session) readScript(e *commands.Info, args [][]byte, first bool) (wrote bool, text string) {
	if text := s.untimed(func() string { return s.awaitLevelAndACL(first) }); text != "" {
		return false, text
	}
	r := s.srv.node.Scripts.Begin(e.Spec.Script == command.ByFunction, false, args)
	calls := []fsm.Call{s.read(e, s.db, args, s.out, s.afterRead(s.remembers()))}
	calls[0].Interrupted = s.srv.node.Interrupted(r)
	s.pushesInserted = false
	s.group.Machine.Read(s.group.ClockLag(), rand.Uint64(), calls)
	s.srv.node.Scripts.End(r)
	if r.Killed() && (calls[0].Abandoned || calls[0].Refused) { // it has not noticed that, and would run again
		return false, errs.ScriptKilled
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
func (s *session) proposeScript(e *commands.Info, args [][]byte, out reply.Sink) {
	item := s.scriptItem(e, args)
	if len(item) > s.srv.node.Settings.MaxItem {
		out.Error(errs.ItemLength)
		return
	}
	replies, text := s.proposeItem(item)
	if text != "" {
		out.Error(text)
		return
	}
	s.out.WriteRaw(replies)
	s.out.Errors += resp.CountErrors(replies)
}

// scriptItem returns the log item of a command that runs a script.
func (s *session) scriptItem(e *commands.Info, args [][]byte) []byte {
	return fsm.ForScript(s.user, s.appendItem(nil, e, s.remembers(), s.db, args))
}

// skipsTrialRead reports whether a script is proposed at once, in a batch with the writes around it, and not tried as a read.
func (s *session) skipsTrialRead(e *commands.Info, args [][]byte) bool {
	const frame = 128 // bytes of an item around a command
	g := s.localGroup(e, args)
	if g == nil || e.Spec.IsRead() || g.OverMemory() || g.DisksFull() || s.srv.node.MinReplicas() || !g.Leads() ||
		logitem.Size(args)+len(s.user)+frame > s.srv.node.Settings.MaxItem {
		return false
	}
	hint := s.srv.node.Machine.HintScript(e.Spec, args)
	return !hint.ReadsOnly && s.srv.node.ScriptWrites.Writes(hint.Name) && g.IsPrepared(e, args)
}
