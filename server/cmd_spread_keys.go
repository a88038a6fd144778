package server

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// This file has the rules for commands that do not fit into one slot of a spread cluster. It splits commands with several keys.
// cmd_spread_keyspace.go has the commands on all keys.

const (
	errSpreadDatabase = "ERR Database 0 of a spread cluster cannot exchange keys with other databases"
	errSpreadMulti    = "ERR Commands on all keys of a spread cluster are not allowed inside a transaction"
	errPartial        = "UNCERTAIN the command may have been applied to only some keys: " // followed by the error of the others
)

// setSpreadRules sets the fields of a command that say how it runs in a spread cluster.
func (e *commandInfo) setSpreadRules() {
	switch e.name {
	case "mget":
		e.spread = splitBySlot(e, joinValues)
	case "mset":
		e.spread = splitBySlot(e, joinOK)
	case "del", "unlink", "exists", "touch":
		e.spread = splitBySlot(e, joinCounts)
	case "dbsize":
		e.spread, e.readsAllKeys, e.spreadRefusal = spreadSize(e), true, refuseQueuedIn0
	case "keys":
		e.spread, e.readsAllKeys, e.spreadRefusal = spreadKeys(e), true, refuseQueuedIn0
	case "randomkey":
		e.spread, e.readsAllKeys, e.spreadRefusal = spreadRandomKey(e), true, refuseQueuedIn0
	case "scan":
		e.spread, e.spreadRefusal = spreadScan(e), refuseQueuedIn0
	case "flushdb":
		e.spread, e.spreadRefusal = spreadFlush(e, false), refuseQueuedIn0
	case "flushall":
		e.spread = spreadFlush(e, true)
		e.spreadRefusal = func(_ int, args [][]byte, queued bool) string { return refuseQueuedIn0(0, args, queued) }
	case "move":
		e.spreadRefusal = func(db int, args [][]byte, _ bool) string { return refuseExchange(db, args[2]) }
	case "copy":
		e.spreadRefusal = refuseSpreadCopy
	case "swapdb":
		e.spreadRefusal = refuseSpreadSwap
	case "sort", "sort_ro":
		e.spreadRefusal = func(db int, args [][]byte, _ bool) string {
			if option := e.spec.DynamicKeysOption(args); db == 0 && option != "" {
				return "ERR " + option + " option of SORT denied in database 0 of a spread cluster"
			}
			return ""
		}
	}
}

// spreadGate refuses what cannot work in a spread cluster. EXEC checks its commands again, because they may have been queued before the
// cluster was spread.
func spreadGate(s *session, e *commandInfo, args [][]byte) string {
	switch {
	case e.spreadRefusal == nil && !s.multi.open, !s.srv.clusterMap().IsSpread():
	case e.spreadRefusal != nil && s.multi.open:
		return e.spreadRefusal(s.multi.db, args, true)
	case e.spreadRefusal != nil:
		return e.spreadRefusal(s.db, args, false)
	case e.spec.Is(command.RunQueue):
		return s.multi.spreadRefusal()
	}
	return ""
}

// spreadRefusal returns the error of the first command of a transaction that a spread cluster does not allow there, or "".
func (t *transaction) spreadRefusal() string {
	for _, q := range t.queue {
		if q.spreadRefusal != nil && q.spreadRefusal(q.db, q.args, true) != "" {
			return q.spreadRefusal(q.db, q.args, true)
		}
	}
	return ""
}

func refuseQueuedIn0(db int, _ [][]byte, queued bool) string {
	if queued && db == 0 {
		return errSpreadMulti
	}
	return ""
}

// refuseExchange refuses a command that brings a key from db to another database, if exactly one of the two is database 0.
func refuseExchange(db int, other []byte) string {
	if n, ok := fsm.ParseInt(other); ok && (n == 0) != (db == 0) {
		return errSpreadDatabase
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
		return errSpreadDatabase
	}
	return ""
}

// A joiner writes the reply to a command that was split. parts have no errors. partOf has the index of the part for each key.
type joiner func(out *output, parts []routedCommand, partOf []int)

// splitBySlot returns the handler that runs a command as one command for each slot of its keys. The arguments must be keys, each with the
// same number of values behind it. A part is repeated only if it was refused, so none is applied twice.
func splitBySlot(e *commandInfo, join joiner) handler {
	step := e.spec.Step()
	return func(s *session, args [][]byte, _ reply.Sink) {
		if (len(args)-1)%step != 0 {
			s.out.Error(errArity(e.name))
			return
		}
		var parts []routedCommand
		partOf, bySlot := make([]int, 0, len(args)), map[uint16]int{}
		for key := range slices.Chunk(args[1:], step) {
			slot := command.Slot(key[0])
			i, found := bySlot[slot]
			if !found {
				i, bySlot[slot] = len(parts), len(parts)
				parts = append(parts, routedCommand{commandInfo: e, args: [][]byte{args[0]}, slot: int(slot)})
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
		for size := 0; end < len(parts) && end-done < batchCommands; end++ {
			if size += logitem.Size(parts[end].args); size > batchBytes && end > done {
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
		switch problem := errorIn(parts[i].reply); {
		case problem == "":
			applied = true
		case text == "" || isUncertain(problem):
			text = problem
		}
	}
	if text != "" && applied && parts[0].writes() && !isUncertain(text) {
		return errPartial + text
	}
	return text
}

func isUncertain(text string) bool { return strings.HasPrefix(text, "UNCERTAIN ") }

func joinOK(out *output, _ []routedCommand, _ []int) { out.Status("OK") }

func joinCounts(out *output, parts []routedCommand, _ []int) {
	var sum int64
	for i := range parts {
		sum += integerIn(parts[i].reply)
	}
	out.Int(sum)
}

func joinValues(out *output, parts []routedCommand, partOf []int) {
	values := make([][][]byte, len(parts))
	for i := range parts {
		if values[i] = elementsOf(parts[i].reply); len(values[i]) != len(parts[i].args)-1 {
			out.Error(errUncertain) // the reply is incomplete
			return
		}
	}
	out.Array(len(partOf))
	for _, i := range partOf {
		out.WriteRaw(values[i][0])
		values[i] = values[i][1:]
	}
}
