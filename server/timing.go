package server

import (
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/stats"
)

// The time of a command is its execution time. It does not include waiting: for the log and other nodes, for the consistency
// level of a read, or for an element to pop. LATENCY has events of its own for what waits for the cluster.

// countCall counts an executed command with its execution time in ns.
func (s *session) countCall(e *commands.Info, args [][]byte, ns int64) {
	s.executed++
	e.Stats.Calls.Add(1)
	e.Stats.Nanos.Add(uint64(ns))
	s.srv.node.Stats.AddDuration(e, ns)
	if ns >= s.srv.node.Stats.SlowThreshold() {
		s.recordSlow(e, args, ns)
	}
}

// countCalls counts calls whose replies are behind the mark of the output. It updates the counters once for successive calls of the same
// command.
func (s *session) countCalls(calls []router.Call) {
	figures := &s.srv.node.Stats
	threshold, needsReplies := figures.SlowThreshold(), s.out.Errors > 0
	count, sum := 0, int64(0)
	for i := range calls {
		call := &calls[i]
		switch {
		case call.Info == nil:
			continue
		case call.Rejected():
			call.Stats.Rejected.Add(1)
		default:
			count, sum, needsReplies = count+1, sum+call.Took, needsReplies || call.Queue != nil
			if figures.AddDuration(call.Info, call.Took); call.Took >= threshold {
				s.recordSlow(call.Info, call.Args, call.Took)
			}
		}
		if call.Writes() {
			s.logWholeDatabaseWrites(call)
		}
		if i+1 == len(calls) || calls[i+1].Info != call.Info {
			call.Stats.Calls.Add(uint64(count))
			call.Stats.Nanos.Add(uint64(sum))
			s.executed, count, sum = s.executed+count, 0, 0
		}
	}
	if needsReplies && !s.out.Overflowed {
		s.countReplies(calls, s.out.Buf[s.out.Mark:])
	}
}

// countReplies counts the errors among the replies to calls, and the commands of the transactions that have run.
func (s *session) countReplies(calls []router.Call, replies []byte) {
	for i := range calls {
		switch call := &calls[i]; {
		case call.Rejected():
			s.srv.node.Stats.Errors.Add(output.ErrorText(replies))
		case call.Queue != nil && output.IsArray(replies):
			for j := range call.Queue {
				s.countCall(call.Queue[j].Info, call.Queue[j].Args, call.Queue[j].Took)
			}
			s.countReplies(call.Queue, replies[output.ReplyHead(replies):])
		default:
			s.countError(call.Info, replies)
		}
		replies = replies[resp.ReplyLen(replies):]
	}
}

// countError counts the reply to a command if it is an error.
func (s *session) countError(e *commands.Info, reply []byte) {
	if len(reply) > 0 && reply[0] == '-' && e != nil {
		e.Stats.Failed.Add(1)
		s.srv.node.Stats.Errors.Add(output.ErrorText(reply))
	}
}

// logWholeDatabaseWrites calls logWholeDatabaseWrite for a call that needs it, or for the commands in it.
func (s *session) logWholeDatabaseWrites(call *router.Call) {
	if call.Spec.Is(command.WholeDatabase) {
		s.logWholeDatabaseWrite(call.Info, call.Failure)
	}
	for i := range call.Queue {
		if q := &call.Queue[i]; q.Spec.Is(command.WholeDatabase) {
			s.logWholeDatabaseWrite(q.Info, call.Failure)
		}
	}
}

// logWholeDatabaseWrite logs a command with the flag WholeDatabase right after its proposal, so that a restore can stop before its entry.
// text is the error of the proposal, if there was one.
func (s *session) logWholeDatabaseWrite(e *commands.Info, text string) {
	outcome := slog.Uint64("index", s.client.WroteAt(core.RootGroup))
	if text != "" {
		outcome = slog.String("error", text)
	} else if s.srv.node.ClusterMap().IsSpread() { // each group has an entry of its own, and no restore stops there
		outcome = slog.Bool("spread", true)
	}
	s.srv.node.Log.Info("a client has sent a command that deletes or swaps databases", "command", e.Spec.Name, "client", s.conn.remote,
		"user", s.client.Rights.User, outcome)
}

// recordSlow records a slow command for LATENCY and the slow log, each if its own threshold is reached.
func (s *session) recordSlow(e *commands.Info, args [][]byte, ns int64) {
	event := stats.EventCommand
	if e.Fast() {
		event = stats.EventFast
	}
	s.srv.node.Stats.Latencies.Add(event, time.Duration(ns))
	l := &s.srv.node.Stats.Slowlog
	if threshold := l.Threshold(); threshold >= 0 && ns/1000 >= threshold && e.LogsSlow() {
		l.Add(ns/1000, s.srv.redacted(e, args), s.conn.remote, s.profile().name)
	}
}
