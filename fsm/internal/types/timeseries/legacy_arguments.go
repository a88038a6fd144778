package timeseries

import "github.com/redraftdb/redraft/fsm/internal/call"

// This file divides arguments as Redis does. Redis looks for each option among all arguments, even among the labels. It takes the first
// occurrence, and ignores unknown words.

// maxLegacyTimes is the number of timestamps that FILTER_BY_TS takes. Further ones are ignored.
const maxLegacyTimes = 128

// parsesAsRedis reports whether a write's arguments are divided in this way: below feature level 13, and if they come from another server,
// which replicates commands as they were written.
func parsesAsRedis(ctx *call.Context) bool { return isLegacy(ctx) || ctx.State.Foreign }

func legacySeriesArgs(ctx *call.Context) (a seriesArgs) {
	a.head = ctx.Args[2:]
	if ctx.State.Foreign { // Redis includes the key, which is a mistake that a migration has to repeat
		a.head = ctx.Args[1:]
	}
	if labels, found := a.head.after("LABELS"); found {
		a.labels = labels
		a.hasLabels = true
	}
	return a
}

// legacyTimestamp returns the arguments that follow the option TIMESTAMP, which must precede LABELS.
func legacyTimestamp(args words) (rest words, found bool) {
	at, labels := args.index("TIMESTAMP"), args.index("LABELS")
	return args[at+1:], at >= 0 && (labels < 0 || at < labels)
}

func legacyQueryArgs(args words) (a queryArgs) {
	a.ranges = args
	a.withLabels = args.index("WITHLABELS") >= 0
	a.filter, _ = args.after("FILTER")
	a.selected, a.hasSelected = args.after("SELECTED_LABELS")
	for _, option := range []string{"AGGREGATION", "LIMIT", "GROUPBY", "REDUCE", "FILTER", "FILTER_BY_VALUE", "FILTER_BY_TS", "COUNT"} {
		if end := a.selected.index(option); end >= 0 {
			a.selected = a.selected[:end]
		}
	}
	return a
}
