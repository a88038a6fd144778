package admin

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/hotspots"
	"github.com/redraftdb/redraft/server/internal/session"
)

// HotKeys implements HOTKEYS.
type HotKeys struct {
	Node *core.Node
}

// Commands declares HOTKEYS.
func (hk *HotKeys) Commands() []*command.Spec {
	const flags, since, oneNode = command.Admin | command.NoScript, "8.6.0", "request_policy:special"
	return []*command.Spec{{Name: "hotkeys", Summary: "A container for commands that find the busiest keys", Since: since,
		Group: "server", Complexity: "Depends on subcommand.", Level: fsm.LevelRedis8,
		Differs: "Measures the commands of this node's clients, wherever they run. Keys are truncated to 1024 bytes.",
		Sub: []*command.Spec{
			{Name: "get", Summary: "Return the busiest keys of the present or the last measurement", Since: since, Complexity: "O(1)",
				Flags: flags, Tips: []string{"nondeterministic_output", oneNode, "response_policy:special"}, Handler: session.Handler(hk.get)},
			{Name: "reset", Summary: "Drop the result of the last measurement", Since: since, Complexity: "O(1)", Flags: flags,
				Tips: []string{oneNode}, Handler: session.Handler(hk.reset)},
			{Name: "start", Usage: "[METRICS count [CPU] [NET]] [COUNT k:integer] [DURATION seconds] [SAMPLE ratio:integer] " +
				"[SLOTS count slot:integer [slot:integer ...]]",
				Summary: "Begin to measure the execution time or the traffic of keys; METRICS is required", Since: since, Complexity: "O(1)",
				Flags: flags, Tips: []string{oneNode}, Handler: session.Handler(hk.start)},
			{Name: "stop", Summary: "End the measurement, and keep its result", Since: since, Complexity: "O(1)", Flags: flags,
				Tips: []string{oneNode}, Handler: session.Handler(hk.stop)},
			command.HelpSub("8.6.1", session.Handler(session.Help)),
		}}}
}

func (hk *HotKeys) start(caller session.Caller, args [][]byte, out reply.Sink) {
	keys := &hk.Node.Stats.Costs.HotKeys
	o := hotspots.Options{Count: 10, Sample: 1}
	rest, problem := parseHotMetrics(&o, args[2:])
	for problem == "" && len(rest) > 0 {
		rest, problem = hk.parseOption(caller, &o, rest)
	}
	switch {
	case keys.Active(): // this error takes precedence over a wrong option
		problem = errs.HotActive
	case problem == "":
		started := keys.Start(o)
		if !started {
			problem = errs.HotActive
		}
	}
	okOrError(out, problem)
}

// integerIn parses an integer in the range [lowest, highest]. For any other input, it returns errorText as the problem.
func integerIn(arg []byte, lowest, highest int64, errorText string) (n int64, problem string) {
	n, ok := fsm.ParseInt(arg)
	if !ok || n < lowest || n > highest {
		return 0, errorText
	}
	return n, ""
}

// parseHotMetrics reads the METRICS option, and returns the arguments after it. Like Redis, it skips an unknown metric.
func parseHotMetrics(o *hotspots.Options, args [][]byte) (rest [][]byte, problem string) {
	if len(args) < 2 || !command.IsWord(args[0], "METRICS") {
		return nil, errs.HotNoMetrics
	}
	n, problem := integerIn(args[1], 1, 2, errs.HotMetricsCount)
	if problem != "" {
		return nil, problem
	}
	args = args[2:]
	if len(args) < int(n) {
		return nil, errs.HotMetricsMissing
	}
	for _, name := range args[:n] {
		o.CPU = o.CPU || command.IsWord(name, "CPU")
		o.Net = o.Net || command.IsWord(name, "NET")
	}
	if !o.CPU && !o.Net {
		return nil, errs.HotMetricsUnknown
	}
	if first := strings.ToUpper(string(args[0])); n == 2 && command.IsWord(args[1], first) {
		return nil, fmt.Sprintf(errs.HotMetricRepeated, first)
	}
	return args[n:], ""
}

// parseOption reads one option of HOTKEYS START, and returns the arguments after it.
func (hk *HotKeys) parseOption(caller session.Caller, o *hotspots.Options, args [][]byte) (rest [][]byte, problem string) {
	switch option := args[0]; {
	case len(args) < 2:
		return nil, errs.Syntax
	case command.IsWord(option, "COUNT"):
		o.Count, problem = integerIn(args[1], 1, 64, errs.HotCount)
	case command.IsWord(option, "SAMPLE"):
		o.Sample, problem = integerIn(args[1], 1, math.MaxInt32, errs.HotSample)
	case command.IsWord(option, "DURATION"):
		var seconds int64
		seconds, problem = integerIn(args[1], 1, 1_000_000, errs.HotDuration)
		o.Duration = time.Duration(seconds) * time.Second
	case !command.IsWord(option, "SLOTS"):
		problem = errs.Syntax
	case !caller.Client().Options.Clustered:
		problem = errs.HotNoCluster
	case o.Slots != nil:
		problem = errs.HotSlotsRepeated
	default:
		o.Slots = new(slots.Set)
		return parseHotSlots(o.Slots, shardSlots(hk.Node, caller), args[1:])
	}
	return args[2:], problem
}

// parseHotSlots reads a count followed by that many slots, which must be in allowedSlots. It adds the slots to chosenSlots, and returns the
// remaining arguments.
func parseHotSlots(chosenSlots *slots.Set, allowedSlots slots.Set, args [][]byte) (rest [][]byte, problem string) {
	n, problem := integerIn(args[0], 1, slots.Count, errs.HotSlotsCount)
	if problem != "" {
		return nil, problem
	}
	args = args[1:]
	if len(args) < int(n) {
		return nil, errs.HotSlotsMissing
	}
	for _, arg := range args[:n] {
		slot, problem := integerIn(arg, 0, slots.Count-1, errs.SlotRange)
		switch {
		case problem != "":
			return nil, problem
		case !allowedSlots.Has(int(slot)):
			return nil, fmt.Sprintf(errs.HotSlotElsewhere, slot)
		case chosenSlots.Has(int(slot)):
			return nil, errs.HotSlotRepeated
		}
		chosenSlots.Add(int(slot))
	}
	return args[n:], ""
}

func (hk *HotKeys) stop(_ session.Caller, _ [][]byte, out reply.Sink) {
	if hk.Node.Stats.Costs.HotKeys.Stop() {
		out.Status("OK")
	} else {
		out.Null()
	}
}

func (hk *HotKeys) reset(_ session.Caller, _ [][]byte, out reply.Sink) {
	if hk.Node.Stats.Costs.HotKeys.Reset() {
		out.Status("OK")
	} else {
		out.Error(errs.HotNotStopped)
	}
}

func (hk *HotKeys) get(caller session.Caller, _ [][]byte, out reply.Sink) {
	r := hk.Node.Stats.Costs.HotKeys.Report()
	if r == nil {
		out.Null()
		return
	}
	selected := shardSlots(hk.Node, caller)
	if r.Slots != nil {
		selected = *r.Slots
	}
	fields := hotFields(r, selected)
	out.Array(1)
	out.Map(len(fields))
	for _, f := range fields {
		out.Text(f.name)
		f.write(out)
	}
}

// A hotField is a field of the reply to HOTKEYS GET.
type hotField struct {
	name  string
	write func(out reply.Sink)
}

// hotFields returns the fields that the options of a measurement call for.
func hotFields(r *hotspots.Report, selected slots.Set) (fields []hotField) {
	add := func(shown bool, name string, write func(reply.Sink)) {
		if shown {
			fields = append(fields, hotField{name, write})
		}
	}
	number := func(shown bool, name string, n int64) { add(shown, name, func(out reply.Sink) { out.Int(n) }) }
	active := int64(0)
	bySlots := r.Slots != nil
	sampled := r.Slots != nil && r.Sample > 1
	if r.Active {
		active = 1
	}
	number(true, "tracking-active", active)
	number(true, "sample-ratio", r.Sample)
	add(true, "selected-slots", func(out reply.Sink) { writeSlotRanges(out, selected) })
	number(sampled, "sampled-commands-selected-slots-us", microsOf(r.Sampled.Nanos))
	number(bySlots, "all-commands-selected-slots-us", microsOf(r.Selected.Nanos))
	number(true, "all-commands-all-slots-us", microsOf(r.All.Nanos))
	number(sampled, "net-bytes-sampled-commands-selected-slots", r.Sampled.Bytes())
	number(bySlots, "net-bytes-all-commands-selected-slots", r.Selected.Bytes())
	number(true, "net-bytes-all-commands-all-slots", r.All.Bytes())
	number(true, "collection-start-time-unix-ms", r.Began.UnixMilli())
	number(true, "collection-duration-ms", r.Elapsed.Milliseconds())
	number(r.CPU, "total-cpu-time-user-ms", r.User.Milliseconds())
	number(r.CPU, "total-cpu-time-sys-ms", r.System.Milliseconds())
	number(r.Net, "total-net-bytes", r.RankedBytes)
	add(r.CPU, "by-cpu-time-us", func(out reply.Sink) { writeRanks(out, r.ByNanos, microsOf) })
	add(r.Net, "by-net-bytes", func(out reply.Sink) { writeRanks(out, r.ByBytes, func(n int64) int64 { return n }) })
	return fields
}

// microsOf converts ns to µs. It rounds up, because many commands take less than 1 µs.
func microsOf(ns int64) int64 { return (ns + 999) / 1000 }

func writeRanks(out reply.Sink, ranks []hotspots.Rank, convert func(int64) int64) {
	out.Array(2 * len(ranks))
	for _, r := range ranks {
		out.Text(r.Key)
		out.Int(convert(r.Weight))
	}
}

// writeSlotRanges writes an array for each range: [slot] for a single slot, and [first, last] otherwise.
func writeSlotRanges(out reply.Sink, set slots.Set) {
	n := 0
	for range set.Ranges() {
		n++
	}
	out.Array(n)
	for first, last := range set.Ranges() {
		out.Array(min(2, last-first+1))
		out.Int(int64(first))
		if last > first {
			out.Int(int64(last))
		}
	}
}
