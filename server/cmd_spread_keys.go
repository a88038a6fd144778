package server

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file has the rules for commands that do not fit into one slot of a spread cluster. It splits commands with several keys.
// cmd_spread_keyspace.go has the commands on all keys.

// setSpreadRules sets the fields of a command that say how it runs in a spread cluster.
func (r *commandRules) setSpreadRules(e *commands.Info) {
	switch e.Name {
	case "mget":
		r.spread = splitBySlot(e, joinValues)
	case "mset":
		r.spread = splitBySlot(e, joinOK)
	case "del", "unlink", "exists", "touch":
		r.spread = splitBySlot(e, joinCounts)
	case "dbsize":
		r.spread, r.readsAllKeys, r.spreadRefusal = spreadSize(e), true, refuseQueuedIn0
	case "keys":
		r.spread, r.readsAllKeys, r.spreadRefusal = spreadKeys(e), true, refuseQueuedIn0
	case "randomkey":
		r.spread, r.readsAllKeys, r.spreadRefusal = spreadRandomKey(e), true, refuseQueuedIn0
	case "scan":
		r.spread, r.spreadRefusal = spreadScan(e), refuseQueuedIn0
	case "flushdb":
		r.spread, r.spreadRefusal = spreadFlush(e, false), refuseQueuedIn0
	case "flushall":
		r.spread = spreadFlush(e, true)
		r.spreadRefusal = func(_ int, args [][]byte, queued bool) string { return refuseQueuedIn0(0, args, queued) }
	case "move":
		r.spreadRefusal = func(db int, args [][]byte, _ bool) string { return refuseExchange(db, args[2]) }
	case "copy":
		r.spreadRefusal = refuseSpreadCopy
	case "swapdb":
		r.spreadRefusal = refuseSpreadSwap
	case "sort", "sort_ro":
		r.spreadRefusal = func(db int, args [][]byte, _ bool) string {
			if option := e.Spec.DynamicKeysOption(args); db == 0 && option != "" {
				return "ERR " + option + " option of SORT denied in database 0 of a spread cluster"
			}
			return ""
		}
	}
}

// spreadGate refuses what cannot work in a spread cluster. EXEC checks its commands again, because they may have been queued before the
// cluster was spread.
func spreadGate(s *session, e *commands.Info, args [][]byte) string {
	switch refusal := s.srv.rules[e.Index].spreadRefusal; {
	case refusal == nil && !s.multi.open, !s.srv.node.ClusterMap().IsSpread():
	case refusal != nil && s.multi.open:
		return refusal(s.multi.db, args, true)
	case refusal != nil:
		return refusal(s.db, args, false)
	case e.Spec.Is(command.RunQueue):
		return s.multi.spreadRefusal(s.srv.rules)
	}
	return ""
}

// spreadRefusal returns the error of the first command of a transaction that a spread cluster does not allow there, or "".
func (t *transaction) spreadRefusal(rules []commandRules) string {
	for _, q := range t.queue {
		if refusal := rules[q.Index].spreadRefusal; refusal != nil && refusal(q.db, q.args, true) != "" {
			return refusal(q.db, q.args, true)
		}
	}
	return ""
}

func refuseQueuedIn0(db int, _ [][]byte, queued bool) string {
	if queued && db == 0 {
		return errs.SpreadMulti
	}
	return ""
}

// refuseExchange refuses a command that brings a key from db to another database, if exactly one of the two is database 0.
func refuseExchange(db int, other []byte) string {
	if n, ok := fsm.ParseInt(other); ok && (n == 0) != (db == 0) {
		return errs.SpreadDatabase
	}
	return ""
}

func refuseSpreadCopy(db int, args [][]byte, _ bool) (text string) {
	for i := 3; i+1 < len(args); i++ {
		if command.IsWord(args[i], "DB") {
			i++
			text = refuseExchange(db, args[i]) // of several, the last one counts
		}
	}
	return text
}

func refuseSpreadSwap(_ int, args [][]byte, _ bool) string {
	if slices.ContainsFunc(args[1:], func(arg []byte) bool { n, ok := fsm.ParseInt(arg); return ok && n == 0 }) {
		return errs.SpreadDatabase
	}
	return ""
}

// A joiner writes the reply to a command that was split. parts have no errors. partOf has the index of the part for each key.
type joiner func(out *output.Buffer, parts []routedCommand, partOf []int)

// splitBySlot returns the handler that runs a command as one command for each slot of its keys. The arguments must be keys, each with the
// same number of values behind it. A part is repeated only if it was refused, so none is applied twice.
func splitBySlot(e *commands.Info, join joiner) handler {
	step := e.Spec.Step()
	return func(s *session, args [][]byte, _ reply.Sink) {
		if (len(args)-1)%step != 0 {
			s.out.Error(errs.Arity(e.Name))
			return
		}
		var parts []routedCommand
		partOf, bySlot := make([]int, 0, len(args)), map[uint16]int{}
		for key := range slices.Chunk(args[1:], step) {
			slot := command.Slot(key[0])
			i, found := bySlot[slot]
			if !found {
				i, bySlot[slot] = len(parts), len(parts)
				parts = append(parts, routedCommand{Info: e, args: [][]byte{args[0]}, slot: int(slot)})
			}
			parts[i].args, partOf = append(parts[i].args, key...), append(partOf, i)
		}
		if text := s.runParts(parts); text != "" {
			s.out.Error(text)
			return
		}
		join(s.out, parts, partOf)
	}
}

// runParts executes the parts of one command, a batch at a time. It stops after a batch with an error, and returns the error of the whole.
func (s *session) runParts(parts []routedCommand) string {
	for done := 0; done < len(parts); {
		end := done
		for size := 0; end < len(parts) && end-done < core.BatchCommands; end++ {
			if size += logitem.Size(parts[end].args); size > core.BatchBytes && end > done {
				break
			}
		}
		s.runEach(parts[done:end])
		if text := errorOfParts(parts[done:end], done > 0); text != "" {
			return text
		}
		done = end
	}
	return ""
}

// errorOfParts returns the error of a command whose parts have their replies, or "". applied says whether earlier parts have succeeded.
// Every error but UNCERTAIN promises that nothing has changed, so a write that has succeeded in part must not return one.
func errorOfParts(parts []routedCommand, applied bool) (text string) {
	for i := range parts {
		switch problem := output.ErrorIn(parts[i].reply); {
		case problem == "":
			applied = true
		case text == "" || isUncertain(problem):
			text = problem
		}
	}
	if text != "" && applied && parts[0].Writes() && !isUncertain(text) {
		return errs.Partial + text
	}
	return text
}

func isUncertain(text string) bool { return strings.HasPrefix(text, "UNCERTAIN ") }

func joinOK(out *output.Buffer, _ []routedCommand, _ []int) { out.Status("OK") }

func joinCounts(out *output.Buffer, parts []routedCommand, _ []int) {
	var sum int64
	for i := range parts {
		sum += output.IntegerIn(parts[i].reply)
	}
	out.Int(sum)
}

func joinValues(out *output.Buffer, parts []routedCommand, partOf []int) {
	values := make([][][]byte, len(parts))
	for i := range parts {
		if values[i] = output.ElementsOf(parts[i].reply); len(values[i]) != len(parts[i].args)-1 {
			out.Error(errs.Uncertain) // the reply is incomplete
			return
		}
	}
	out.Array(len(partOf))
	for _, i := range partOf {
		out.WriteRaw(values[i][0])
		values[i] = values[i][1:]
	}
}
