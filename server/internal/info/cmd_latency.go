package info

import (
	"fmt"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/stats"
)

// Latency implements LATENCY.
type Latency struct {
	Node *core.Node
}

// Commands declares LATENCY.
func (lt *Latency) Commands() []*command.Spec {
	const flags = command.Admin | command.NoScript | command.Loading | command.Stale
	tips := []string{"nondeterministic_output", "request_policy:all_nodes", "response_policy:special"}
	return []*command.Spec{{Name: "latency", Summary: "A container for commands about latencies", Since: "2.8.13", Group: "server",
		Complexity: "Depends on subcommand.", Sub: []*command.Spec{
			{Name: "doctor", Summary: "Return a report on latencies, with advice", Since: "2.8.13", Complexity: "O(1)", Flags: flags,
				Tips: tips, Handler: session.Handler(lt.latencyDoctor)},
			{Name: "graph", Usage: "event", Summary: "Return a graph of the latencies of an event", Since: "2.8.13", Complexity: "O(1)",
				Flags: flags, Tips: tips, Handler: session.Handler(lt.latencyGraph)},
			{Name: "histogram", Usage: "[command [command ...]]", Summary: "Return the distribution of execution times for each command",
				Since:      "7.0.0",
				Complexity: "O(N) where N is the number of commands with latency information being retrieved.", Flags: flags, Tips: tips,
				Handler: session.Handler(lt.latencyHistogram)},
			{Name: "history", Usage: "event", Summary: "Return the recorded latencies of an event, with timestamps", Since: "2.8.13",
				Complexity: "O(1)", Flags: flags, Tips: tips,
				Handler: session.Handler(lt.latencyHistory)},
			{Name: "latest", Summary: "Return the latest and the highest latency of each event", Since: "2.8.13", Complexity: "O(1)",
				Flags: flags, Tips: tips, Handler: session.Handler(lt.latencyLatest),
				Differs: "There are two additional events, log-commit and read-index, for the time that commands spend waiting for the " +
					"cluster."},
			{Name: "reset", Usage: "[event [event ...]]", Summary: "Delete the recorded latencies of some events, or of all",
				Since: "2.8.13", Complexity: "O(1)", Flags: flags,
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}, Handler: session.Handler(lt.latencyReset)},
			command.HelpSub("2.8.13", session.Handler(session.Help)),
		}}}
}

func (lt *Latency) latencyHistory(_ session.Caller, args [][]byte, out reply.Sink) {
	series := lt.Node.Stats.Latencies.Get(string(args[2]))
	if series == nil {
		out.Array(0)
		return
	}
	out.Array(len(series.Samples))
	for _, x := range series.Samples {
		out.Array(2)
		out.Int(x.Unix)
		out.Int(x.Millis)
	}
}

func (lt *Latency) latencyLatest(_ session.Caller, _ [][]byte, out reply.Sink) {
	l := &lt.Node.Stats.Latencies
	type latest struct {
		event  string
		series *stats.Series
	}
	var all []latest
	for _, event := range l.Events() {
		if series := l.Get(event); series != nil {
			all = append(all, latest{event, series})
		}
	}
	out.Array(len(all))
	for _, x := range all {
		last := x.series.Samples[len(x.series.Samples)-1]
		out.Array(4)
		out.Text(x.event)
		out.Int(last.Unix)
		out.Int(last.Millis)
		out.Int(x.series.Max)
	}
}

func (lt *Latency) latencyReset(_ session.Caller, args [][]byte, out reply.Sink) {
	n := 0
	if len(args) == 2 {
		n = lt.Node.Stats.Latencies.Reset(func(string) bool { return true })
	}
	for _, a := range args[2:] {
		n += lt.Node.Stats.Latencies.Reset(func(event string) bool { return strings.EqualFold(event, string(a)) })
	}
	out.Int(int64(n))
}

func (lt *Latency) latencyGraph(_ session.Caller, args [][]byte, out reply.Sink) {
	event := string(args[2])
	series := lt.Node.Stats.Latencies.Get(event)
	if series == nil {
		out.Error("ERR No samples available for event '" + commandinfo.CText(args[2], len(args[2])) + "'")
		return
	}
	now := time.Now()
	u := series.Summary(now)
	text := fmt.Sprintf("%s - high %d ms, low %d ms (all time high %d ms)\n%s\n", event, u.Max, u.Min, series.Max,
		strings.Repeat("-", stats.GraphWidth))
	out.Verbatim("txt", text+series.Graph(now))
}

// latencyHistogram replies with the distribution of execution times, for all commands or those named. A container command stands
// for its subcommands. Commands that have not been called are left out.
func (lt *Latency) latencyHistogram(_ session.Caller, args [][]byte, out reply.Sink) {
	type shown struct {
		name  string
		times *stats.Distribution
	}
	var list []shown
	add := func(e *commands.Info) {
		if d := e.Stats.Shared.Durations(); d != nil && d.Total > 0 {
			list = append(list, shown{e.Name, d})
		}
	}
	c := lt.Node.Commands
	if len(args) == 2 {
		for _, e := range c.All {
			add(e)
		}
	}
	for _, name := range args[2:] {
		if spec := c.Specs.Named(string(name)); spec != nil {
			add(c.Of(spec))
			for _, sub := range spec.Sub {
				add(c.Of(sub))
			}
		}
	}
	out.Map(len(list))
	for _, x := range list {
		out.Text(x.name)
		writeDistribution(out, x.times)
	}
}

func writeDistribution(out reply.Sink, d *stats.Distribution) {
	out.Map(2)
	out.Text("calls")
	out.Int(int64(d.Total))
	out.Text("histogram_usec")
	n := 0
	for range d.Cumulative() {
		n++
	}
	out.Map(n)
	for micros, count := range d.Cumulative() {
		out.Int(micros)
		out.Int(int64(count))
	}
}

func (lt *Latency) latencyDoctor(_ session.Caller, _ [][]byte, out reply.Sink) {
	out.Verbatim("txt", lt.Node.Stats.Latencies.Doctor(&lt.Node.Stats.Costs.Slowlog))
}
