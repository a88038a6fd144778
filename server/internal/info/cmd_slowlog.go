package info

import (
	"math"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/stats"
)

// Slowlog implements SLOWLOG.
type Slowlog struct {
	Log *stats.Slowlog
}

const slowlogDefault = 10 // entries that SLOWLOG GET returns without a count

// Commands declares SLOWLOG.
func (sl *Slowlog) Commands() []*command.Spec {
	const flags = command.Admin | command.Loading | command.Stale
	const nodes, varies = "request_policy:all_nodes", "nondeterministic_output"
	return []*command.Spec{{Name: "slowlog", Summary: "A container for the log of slow commands", Since: "2.2.12", Group: "server",
		Complexity: "Depends on subcommand.", Sub: []*command.Spec{
			{Name: "get", Usage: "[count]", Summary: "Get the newest entries of the slow log", Since: "2.2.12",
				Complexity: "O(N) where N is the number of entries returned", Flags: flags, Tips: []string{nodes, varies},
				Handler: session.Handler(sl.slowlogGet),
				Differs: "The time of a write does not include the time that the log takes. LATENCY shows that."},
			{Name: "len", Summary: "Get the number of entries in the slow log", Since: "2.2.12", Complexity: "O(1)", Flags: flags,
				Tips: []string{nodes, "response_policy:agg_sum", varies}, Handler: session.Handler(sl.slowlogLen)},
			{Name: "reset", Summary: "Empty the slow log", Since: "2.2.12",
				Complexity: "O(N) where N is the number of entries in the slowlog",
				Flags:      flags, Tips: []string{nodes, "response_policy:all_succeeded"}, Handler: session.Handler(sl.slowlogReset)},
			command.HelpSub("6.2.0", session.Handler(session.Help)),
		}}}
}

func (sl *Slowlog) slowlogGet(_ session.Caller, args [][]byte, out reply.Sink) {
	count := int64(slowlogDefault)
	if len(args) > 3 {
		out.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) + "'. Try SLOWLOG HELP.")
		return
	}
	if len(args) == 3 {
		n, ok := fsm.ParseInt(args[2])
		if !ok || n < -1 {
			out.Error("ERR count should be greater than or equal to -1")
			return
		}
		if count = n; n == -1 {
			count = math.MaxInt64
		}
	}
	entries := sl.Log.Newest(count)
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

func (sl *Slowlog) slowlogLen(_ session.Caller, _ [][]byte, out reply.Sink) {
	out.Int(int64(sl.Log.Len()))
}

func (sl *Slowlog) slowlogReset(_ session.Caller, _ [][]byte, out reply.Sink) {
	sl.Log.Reset()
	out.Status("OK")
}
