// Package timeseries implements time series: the TS commands of Redis 8.
//
// A series has samples, options and labels. It may also have compaction rules, each of which aggregates the samples bucket by bucket into
// another series. The labels are the value's tags, and the two ends of a rule are linked (module.Tagged and module.Linked). So the keyspace
// keeps the index of labels, and the commands on keys know what to do with rules.
//
//   - Package chunk stores samples, and package aggregate summarizes them. They know nothing of keys.
//   - series.go and rule.go implement the value, and rdb.go, history.go and pieces.go its formats.
//   - edit.go lets a command change several series, or none if it is stopped. samples.go has these changes.
//   - remnant.go saves the open buckets of a source that is removed, and takeover.go protects the results that a new rule finds in its destination.
//   - arguments.go, options.go, ranges.go and filter.go parse arguments, and parameters.go declares the defaults.
//   - cmd_*.go are the handlers, results.go writes their replies, and errors.go has their errors.
//   - legacy_*.go have the behavior below feature level 13, where it differs.
//
// docs/internals/decisions/time-series.md explains the reasons for this design.
package timeseries

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "timeseries",
		Type: &datatype.Type{
			Module: command.Module{Name: "timeseries", Version: 80600, Category: "timeseries"},
			Level:  call.LevelProduction,
			Codec:  codec(),
			Commands: func() []*command.Spec {
				return slices.Concat(seriesCommands(), sampleCommands(), readCommands(), queryCommands())
			},
			Examples: examples(),
		},
		Parameters: parameters,
		Removed:    sourceRemoved,
	}
}

func examples() datatype.Examples {
	return datatype.Examples{
		Create: "TS.CREATE KEY CHUNK_SIZE 64 LABELS kind example",
		Add:    "TS.ADD KEY # # LABELS kind example",
		Arguments: map[string][]string{
			"fromTimestamp": {"-", "0", "5"}, "toTimestamp": {"+", "1000000", "20"}, "sampleTimestamp": {"*", "7", "2000000"},
			"sampleValue": {"1", "2.5", "nan"}, "addend": {"1", "2.5"}, "subtrahend": {"1", "2.5"}, "chunkSize": {"48", "4096"},
			"retentionPeriod": {"0", "1000"}, "bucketDuration": {"1", "10"}, "aggregator": {"avg", "twa", "max", "last"},
			"reducer": {"sum", "max"}, "filterExpr": {"kind=example", "kind=(example,other)"}, "label": {"kind"},
			"labelValue": {"example", "other"}, "alignment": {"0", "3"}, "bucketTimestamp": {"-", "+", "~"},
		},
		Calls: map[string][]string{
			"ts.mrange":     {"- + FILTER kind=example", "- + FILTER kind=example GROUPBY kind REDUCE sum"},
			"ts.mrevrange":  {"- + FILTER kind=example", "- + AGGREGATION twa 10 EMPTY FILTER kind=example"},
			"ts.del":        {"KEY # #", "KEY 1 #"},
			"ts.create":     {"destination CHUNK_SIZE 1048576 LABELS kind other"},
			"ts.createrule": {"KEY destination AGGREGATION twa 1000000", "KEY KEY AGGREGATION sum 10"},
			"ts.deleterule": {"KEY destination", "KEY KEY"},
		},
		Before: map[string][]string{
			"ts.createrule": {"TS.CREATE $2"},
			"ts.deleterule": {"TS.CREATE $2", "TS.CREATERULE $1 $2 AGGREGATION sum 10"},
		},
	}
}

// Parts of the usage lines.
const (
	usagePolicy = "<BLOCK | FIRST | LAST | MIN | MAX | SUM>"
	usageSizes  = "[RETENTION retentionPeriod:integer] [CHUNK_SIZE chunkSize:integer] [DUPLICATE_POLICY policy=" + usagePolicy + "] " +
		"[IGNORE ignoreMaxTimediff:integer ignoreMaxValDiff:double]"
	usageLabels = "[LABELS label labelValue [label labelValue ...]]"
	usageCreate = "[ENCODING encoding=<COMPRESSED | UNCOMPRESSED>] " + usageSizes + " " + usageLabels

	usageRange = "fromTimestamp toTimestamp [LATEST] [FILTER_BY_TS timestamp:integer [timestamp ...]] [FILTER_BY_VALUE min:double max:double] " +
		"[COUNT count] [ALIGN alignment] [AGGREGATION aggregator bucketDuration:integer [BUCKETTIMESTAMP bucketTimestamp] [EMPTY]]"
	usageFilter = "[WITHLABELS | SELECTED_LABELS label [label ...]] FILTER filterExpr [filterExpr ...]"
)

const (
	writeFlags = command.Write | command.DenyOOM
	addFlags   = writeFlags | command.DatesSamples
)

func seriesCommands() []*command.Spec {
	asIs := call.Replicator(call.AsIs)
	bothEnds := command.Keys(command.KeyAt(1, command.RW|command.Access|command.Update), command.KeyAt(2, command.RW|command.Update))
	return []*command.Spec{
		{Name: "ts.create", Usage: "key " + usageCreate, Since: "8.0.0", Complexity: "O(1)", Summary: "Create an empty time series",
			Flags: writeFlags | command.Fast, Keys: command.OneKey(command.RW | command.Insert),
			Handler: call.Handler(createCommand), Replicate: call.Replicator(call.ByHandler)},
		{Name: "ts.alter", Usage: "key " + usageSizes + " " + usageLabels, Since: "8.0.0", Complexity: "O(N) for N labels",
			Summary: "Change the options or the labels of a time series", Flags: writeFlags,
			Keys:    command.RevealingIf(setsIgnore, command.OneKey(command.RW|command.Update)),
			Handler: call.Handler(alterCommand), Replicate: call.Replicator(replicateAlter)},
		{Name: "ts.createrule", Usage: "sourceKey:key destKey:key AGGREGATION aggregator bucketDuration:integer [alignTimestamp:integer]",
			Since: "8.0.0", Complexity: "O(N) for N rules", Summary: "Create a rule that aggregates one time series into another",
			Flags: command.Write, Keys: bothEnds, Handler: call.Handler(createRuleCommand), Replicate: asIs,
			Differs: "The user needs read and write access to the source, and write access to the destination."},
		{Name: "ts.deleterule", Usage: "sourceKey:key destKey:key", Since: "8.0.0", Complexity: "O(N) for N rules",
			Summary: "Delete a compaction rule", Flags: command.Write | command.Fast, Keys: bothEnds,
			Handler: call.Handler(deleteRuleCommand), Replicate: asIs},
	}
}

// setsIgnore reports whether TS.ALTER may have the option IGNORE, after which TS.ADD tells whether a value is close to the stored one.
func setsIgnore(args [][]byte) bool {
	_, found := words(args[2:]).after("IGNORE")
	return found
}

// sampleCommands returns the commands that change samples, and so also the destinations of rules.
func sampleCommands() []*command.Spec {
	const perRule = "O(N) for N rules"
	const adds = command.RW | command.Insert
	changes := command.OneKey(command.RW | command.Access | command.Update)
	specs := []*command.Spec{
		{Name: "ts.add", Usage: "key sampleTimestamp sampleValue:double [ON_DUPLICATE policy_ovr=" + usagePolicy + "] " + usageCreate,
			Complexity: perRule, Summary: "Add a sample to a time series", Flags: addFlags, Keys: command.OneKey(adds),
			Handler: call.Handler(addCommand)},
		{Name: "ts.madd", Usage: "key sampleTimestamp sampleValue:double [key sampleTimestamp sampleValue ...]",
			Complexity: "O(N*M) for N samples and M rules", Summary: "Add samples to existing time series", Flags: addFlags,
			Keys: command.KeyRange(1, -1, 3, adds), Spread: command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinInKeyOrder},
			Handler: call.Handler(maddCommand)},
		{Name: "ts.incrby", Usage: "key addend:double [TIMESTAMP sampleTimestamp] " + usageCreate, Complexity: perRule,
			Summary: "Add a sample whose value is the last value plus a number", Flags: addFlags, Keys: changes,
			Handler: call.Handler(func(ctx *call.Context) { increment(ctx, 1) })},
		{Name: "ts.decrby", Usage: "key subtrahend:double [TIMESTAMP sampleTimestamp] " + usageCreate, Complexity: perRule,
			Summary: "Add a sample whose value is the last value minus a number", Flags: addFlags, Keys: changes,
			Handler: call.Handler(func(ctx *call.Context) { increment(ctx, -1) })},
		{Name: "ts.del", Usage: "key fromTimestamp toTimestamp", Complexity: "O(N) for N chunks in the range",
			Summary: "Delete the samples in a range of time", Flags: command.Write, Keys: command.OneKey(command.RW | command.Delete),
			Handler: call.Handler(delCommand)},
	}
	for _, s := range specs {
		s.Since = "8.0.0"
		s.Spread.FollowsLinks = true
		s.Replicate = call.Replicator(call.ByHandler)
	}
	return specs
}

func readCommands() []*command.Spec {
	const perSample = "O(N) for N samples in the chunks of the range"
	keys := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "ts.get", Usage: "key [LATEST]", Since: "8.0.0", Complexity: "O(1)", Summary: "Return the last sample of a time series",
			Flags: command.ReadOnly | command.Fast, Keys: keys, Handler: call.Handler(getCommand)},
		{Name: "ts.info", Usage: "key [DEBUG]", Since: "8.0.0", Complexity: "O(N) for N labels and rules", Summary: "Describe a time series",
			Flags: command.ReadOnly | command.Fast | command.NamesLinks, Keys: keys, Handler: call.Handler(infoCommand)},
		{Name: "ts.range", Usage: "key " + usageRange, Since: "8.0.0", Complexity: perSample,
			Summary: "Return or aggregate the samples in a range of time", Flags: command.ReadOnly, Keys: keys,
			Handler: call.Handler(func(ctx *call.Context) { answerRange(ctx, false) })},
		{Name: "ts.revrange", Usage: "key " + usageRange, Since: "8.0.0", Complexity: perSample,
			Summary: "Return or aggregate the samples in a range of time, newest first", Flags: command.ReadOnly, Keys: keys,
			Handler: call.Handler(func(ctx *call.Context) { answerRange(ctx, true) })},
	}
}

// queryCommands returns the commands that find series by their labels.
func queryCommands() []*command.Spec {
	const (
		perSeries = "O(N) for N series that match the most selective filter"
		perSample = "O(N) for N samples in the chunks of the range, in all matching series"
		ranges    = usageRange + " " + usageFilter + " [GROUPBY label REDUCE reducer]"
	)
	declare := func(name, usage, complexity, summary string, parse queryParser) *command.Spec {
		return &command.Spec{Name: name, Usage: usage, Since: "8.0.0", Complexity: complexity, Summary: summary, Flags: command.ReadOnly,
			Spread: command.Spread{Scope: command.ScopeAllKeys, Join: command.JoinByCommand},
			Hooks:  &call.IndexHooks{AllKeys: call.InDatabase0, Merge: parse.merge}, Handler: call.Handler(parse.handle)}
	}
	return []*command.Spec{
		declare("ts.queryindex", "filterExpr [filterExpr ...]", perSeries, "List the time series that match a filter", parseQueryIndex),
		declare("ts.mget", "[LATEST] "+usageFilter, perSeries, "Return the last sample of each time series that matches a filter", parseMGet),
		declare("ts.mrange", ranges, perSample, "Return a range of each time series that matches a filter",
			func(args words, legacy bool) (*query, string) { return parseMRange(args, false, legacy) }),
		declare("ts.mrevrange", ranges, perSample, "Return a range of each time series that matches a filter, newest first",
			func(args words, legacy bool) (*query, string) { return parseMRange(args, true, legacy) }),
	}
}
