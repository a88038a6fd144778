package info

import (
	"math"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/stats"
)

// Slowlog implements SLOWLOG and COMMANDLOG. The slow log is one of the three logs of COMMANDLOG.
type Slowlog struct {
	Costs *core.Costs
}

const slowlogDefault = "10" // entries that SLOWLOG GET returns without a count

// Commands declares SLOWLOG and COMMANDLOG.
func (sl *Slowlog) Commands() []*command.Spec {
	const flags, kind = command.Admin | command.Loading | command.Stale, "type=<SLOW | LARGE-REQUEST | LARGE-REPLY>"
	const nodes, varies = "request_policy:all_nodes", "nondeterministic_output"
	const returned = "O(N) where N is the number of entries returned"
	getTips := []string{nodes, varies}
	lenTips := []string{nodes, "response_policy:agg_sum", varies}
	resetTips := []string{nodes, "response_policy:all_succeeded"}
	return []*command.Spec{{Name: "slowlog", Summary: "A container for the log of slow commands", Since: "2.2.12", Group: "server",
		Complexity: "Depends on subcommand.", Sub: []*command.Spec{
			{Name: "get", Usage: "[count]", Summary: "Get the newest entries of the slow log", Since: "2.2.12",
				Complexity: returned, Flags: flags, Tips: getTips, Handler: session.Handler(sl.slowlogGet),
				Differs: "The duration of a write excludes the time spent committing it to the log, which LATENCY shows."},
			{Name: "len", Summary: "Get the number of entries in the slow log", Since: "2.2.12", Complexity: "O(1)", Flags: flags,
				Tips: lenTips, Handler: session.Handler(sl.length)},
			{Name: "reset", Summary: "Empty the slow log", Since: "2.2.12", Flags: flags, Tips: resetTips,
				Complexity: "O(N) where N is the number of entries in the slowlog", Handler: session.Handler(sl.reset)},
			command.HelpSub("6.2.0", session.Handler(session.Help)),
		}}, {Name: "commandlog", Summary: "A container for the logs of slow commands, large requests and large replies", Since: "8.1.0",
		Group: "server", Complexity: "Depends on subcommand.", Level: fsm.LevelRedis8,
		Differs: "From Valkey. The logs record scripts, but not the commands that they call.", Sub: []*command.Spec{
			{Name: "get", Usage: "count " + kind, Summary: "Get the newest entries of a command log", Since: "8.1.0",
				Complexity: returned, Flags: flags, Tips: getTips, Handler: session.Handler(sl.get)},
			{Name: "len", Usage: kind, Summary: "Get the number of entries in a command log", Since: "8.1.0", Complexity: "O(1)",
				Flags: flags, Tips: lenTips, Handler: session.Handler(sl.length)},
			{Name: "reset", Usage: kind, Summary: "Empty a command log", Since: "8.1.0", Complexity: "O(1)", Flags: flags,
				Tips: resetTips, Handler: session.Handler(sl.reset)},
			command.HelpSub("8.1.0", session.Handler(session.Help)),
		}}}
}

// named returns the log that the first argument names, or the slow log if there are no arguments. For an unknown name it replies with an
// error, and returns nil.
func (sl *Slowlog) named(args [][]byte, out reply.Sink) *stats.Slowlog {
	switch {
	case len(args) == 0 || command.IsWord(args[0], "SLOW"):
		return &sl.Costs.Slowlog
	case command.IsWord(args[0], "LARGE-REQUEST"):
		return &sl.Costs.LargeRequests
	case command.IsWord(args[0], "LARGE-REPLY"):
		return &sl.Costs.LargeReplies
	}
	out.Error(errs.LogType)
	return nil
}

func (sl *Slowlog) slowlogGet(caller session.Caller, args [][]byte, out reply.Sink) {
	switch len(args) {
	case 2:
		sl.get(caller, [][]byte{args[0], args[1], []byte(slowlogDefault)}, out)
	case 3:
		sl.get(caller, args, out)
	default:
		out.Error(errs.SubcommandArgs("SLOWLOG", args[1]))
	}
}

func (sl *Slowlog) get(_ session.Caller, args [][]byte, out reply.Sink) {
	count, ok := fsm.ParseInt(args[2])
	if !ok || count < -1 {
		out.Error(errs.LogCount)
		return
	}
	if count == -1 {
		count = math.MaxInt64
	}
	if log := sl.named(args[3:], out); log != nil {
		writeLogEntries(out, log.Newest(count))
	}
}

func writeLogEntries(out reply.Sink, entries []stats.SlowlogEntry) {
	out.Array(len(entries))
	for _, e := range entries {
		out.Array(6)
		out.Int(e.ID)
		out.Int(e.Time.Unix())
		out.Int(e.Micros)
		out.Array(len(e.Args))
		for _, a := range e.Args {
			out.Bulk(a)
		}
		out.Text(e.Addr)
		out.Text(e.Name)
	}
}

func (sl *Slowlog) length(_ session.Caller, args [][]byte, out reply.Sink) {
	if log := sl.named(args[2:], out); log != nil {
		out.Int(int64(log.Len()))
	}
}

func (sl *Slowlog) reset(_ session.Caller, args [][]byte, out reply.Sink) {
	if log := sl.named(args[2:], out); log != nil {
		log.Reset()
		out.Status("OK")
	}
}
