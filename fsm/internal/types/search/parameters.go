package search

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/request"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// The parameters that commands read. The server reads those of the cursors.
const (
	paramDialect          = "search-default-dialect"
	paramScorer           = "search-default-scorer"
	paramTanhFactor       = "search-bm25std-tanh-factor"
	paramSearchResults    = "search-max-search-results"
	paramAggregateResults = "search-max-aggregate-results"
	paramAggregateGroups  = "search-max-aggregate-groups"
	paramTimeout          = "search-timeout"
	paramMinPrefix        = "search-min-prefix"
	paramExpansions       = "search-max-prefix-expansions"
	paramMinStem          = "search-min-stem-len"
	paramMinPhonetic      = "search-min-phonetic-term-len"
	paramValueGap         = "search-multi-text-slop"
)

// parameters declares all search parameters of Redis. Where Redis' default is a limit that redraft does not have, the default is the
// value that limits the least.
func parameters() []*parameter.Spec {
	all := slices.Concat(effectiveParameters(), ignoredParameters())
	for _, p := range all {
		p.Level = call.LevelProduction
		p.Flags |= parameter.Explicit // snapshots and the shared state have only those that were set
	}
	return all
}

func effectiveParameters() []*parameter.Spec {
	const (
		maxRows   = 1 << 31
		maxGroups = 1 << 26
	)
	return []*parameter.Spec{
		{Name: paramDialect, Kind: parameter.Int, Default: "1", Min: 1, Max: request.MaxDialect,
			Help: "the dialect of a query that has no DIALECT option"},
		{Name: paramScorer, Default: index.BM25Std.String(), Check: checkScorer, Usage: "name",
			Help: "the scoring function of a query that has no SCORER option"},
		{Name: paramTanhFactor, Kind: parameter.Int, Default: "4", Min: 1, Max: request.MaxTanhFactor,
			Help: "the number by which the scorer BM25STD.TANH divides a score before it applies tanh"},
		{Name: paramSearchResults, Kind: parameter.Int, Default: "2147483648", Max: maxRows,
			Help: "the number of results that FT.SEARCH and FT.HYBRID can page through; the default is no limit"},
		{Name: paramAggregateResults, Kind: parameter.Int, Default: "2147483648", Max: maxRows,
			Help: "the number of rows that FT.AGGREGATE can return; the default is no limit"},
		{Name: paramAggregateGroups, Kind: parameter.Int, Default: "67108864", Min: 1, Max: maxGroups,
			Help: "a GROUPBY that produces more groups than this fails"},
		{Name: paramTimeout, Kind: parameter.Int, Default: "0", Max: math.MaxInt64, Usage: "ms",
			Help: "the TIMEOUT of a query that has no such option, measured in work; 0 for no limit"},
		{Name: paramMinPrefix, Kind: parameter.Int, Default: "1", Min: 1, Max: math.MaxInt64,
			Help: "a prefix, suffix or infix in a query matches nothing if it is shorter than this"},
		{Name: paramExpansions, Kind: parameter.Int, Default: "9223372036854775807", Min: 1, Max: math.MaxInt64,
			Help: "the number of terms to which a pattern in a query expands; the default is no limit"},
		{Name: paramMinStem, Kind: parameter.Int, Default: "4", Min: 2, Max: math.MaxUint32,
			Help: "the length of the shortest word that a new index stores with its stem"},
		{Name: paramMinPhonetic, Kind: parameter.Int, Default: "3", Min: 1, Max: math.MaxInt64,
			Help: "the length of the shortest word that a new index stores with its sound, in a PHONETIC field"},
		{Name: paramValueGap, Kind: parameter.Int, Default: "100", Max: math.MaxUint32,
			Help: "the distance in words between the values of a JSON array in a TEXT field of a new index; more than 1000 counts as 1000"},
		{Name: "search-cursor-max-idle", Kind: parameter.Int, Default: "300000", Min: 1, Max: math.MaxInt64, Usage: "ms",
			Help: "the default and the maximum of a cursor's MAXIDLE; more than a day counts as a day"},
		{Name: "search-index-cursor-limit", Kind: parameter.Int, Default: "10000", Max: math.MaxInt64,
			Help: "the number of cursors that a node keeps for one index"},
	}
}

func checkScorer(name string) (string, error) {
	scorer, err := index.ParseScorer(name)
	return scorer.String(), err
}

// ignoredParameters declares the parameters that tune parts of Redis which redraft does not have. They can be set and read back.
func ignoredParameters() []*parameter.Spec {
	const (
		noThreads     = "search has no thread pools"
		noCollector   = "an index frees its memory when a key changes, without a garbage collector"
		otherBuild    = "the leader builds an index in steps of about 2 ms, while there is memory"
		otherLayout   = "indexes have other data structures than in Redis"
		noCoordinator = "queries reach other groups over the connections between the nodes"
		otherMoves    = "the keys of a slot leave the indexes when the slot moves"
		noPlugins     = "all scorers and dictionaries are built in"
		neverPartial  = "a query that exceeds a limit always fails, and never returns a partial result"
		noSuchFeature = "redraft does not have the feature that this selects"
	)
	ignored := func(reason string, p parameter.Spec) *parameter.Spec {
		p.Reason = reason
		p.Help = "has no effect: " + reason
		return &p
	}
	number := func(name, value string, lowest, highest int64, reason string) *parameter.Spec {
		return ignored(reason, parameter.Spec{Name: name, Kind: parameter.Int, Default: value, Min: lowest, Max: highest})
	}
	flag := func(name, value, reason string) *parameter.Spec {
		return ignored(reason, parameter.Spec{Name: name, Kind: parameter.Bool, Default: value})
	}
	policy := func(name string, values ...string) *parameter.Spec {
		return ignored(neverPartial, parameter.Spec{Name: name, Kind: parameter.Enum, Default: "fail", Values: values})
	}
	return []*parameter.Spec{
		policy("search-on-timeout", "return", "fail"),
		policy("search-on-oom", "return", "fail", "ignore"),

		number("search-workers", "0", 0, math.MaxInt32, noThreads),
		number("search-min-operation-workers", "4", 0, math.MaxInt32, noThreads),
		number("search-workers-priority-bias-threshold", "1", 0, math.MaxInt64, noThreads),
		number("search-threads", "20", 1, math.MaxInt64, noThreads),
		number("search-io-threads", "1", 1, math.MaxInt32, noThreads),
		number("search-tiered-hnsw-buffer-limit", "1024", 0, math.MaxInt64, noThreads),
		flag("search-_free-resource-on-thread", "yes", noThreads),

		flag("search-no-gc", "no", noCollector),
		number("search-gc-scan-size", "100", 1, math.MaxInt64, noCollector),
		number("search-fork-gc-clean-threshold", "100", 0, math.MaxInt64, noCollector),
		number("search-fork-gc-retry-interval", "5", 1, math.MaxInt64, noCollector),
		number("search-fork-gc-run-interval", "30", 1, math.MaxInt64, noCollector),
		number("search-fork-gc-sleep-before-exit", "0", 0, math.MaxInt64, noCollector),

		number("search-bg-index-sleep-gap", "100", 1, math.MaxUint32, otherBuild),
		number("search-bg-index-sleep-duration-us", "1", 1, 999_999, otherBuild),
		number("search-indexer-yield-every-ops", "1000", 1, math.MaxUint32, otherBuild),
		number("search-_bg-index-mem-pct-thr", "100", 0, 100, otherBuild),
		number("search-_bg-index-oom-pause-time", "0", 0, math.MaxUint32, otherBuild),

		number("search-max-doctablesize", "1000000", 1, 100_000_000, otherLayout),
		number("search-union-iterator-heap", "20", 1, math.MaxInt64, otherLayout),
		number("search-vss-max-resize", "0", 0, math.MaxUint32, otherLayout),
		number("search-_numeric-ranges-parents", "0", 0, 2, otherLayout),
		flag("search-_numeric-compress", "no", otherLayout),
		flag("search-_prioritize-intersect-union-children", "no", otherLayout),
		flag("search-no-mem-pools", "no", otherLayout),
		flag("search-partial-indexed-docs", "no", otherLayout),
		flag("search-raw-docid-encoding", "no", otherLayout),

		number("search-conn-per-shard", "0", 0, math.MaxUint32, noCoordinator),
		number("search-connect-timeout", "10000", 0, math.MaxInt32, noCoordinator),
		number("search-cursor-reply-threshold", "1", 1, math.MaxInt64, noCoordinator),
		number("search-topology-validation-timeout", "30000", 0, math.MaxInt64, noCoordinator),

		number("search-_min-trim-delay-ms", "2000", 1, math.MaxUint32, otherMoves),
		number("search-_max-trim-delay-ms", "5000", 1, math.MaxUint32, otherMoves),
		number("search-_trimming-state-check-delay-ms", "100", 1, math.MaxUint32, otherMoves),

		ignored(noPlugins, parameter.Spec{Name: "search-ext-load", Usage: "path"}),
		ignored(noPlugins, parameter.Spec{Name: "search-friso-ini", Usage: "path"}),

		flag("search-monitor-expiration", "yes", "queries never return keys or fields that have expired"),
		flag("search-_print-profile-clock", "yes", "FT.PROFILE reports work instead of times"),
		flag("search-_info-on-zero-indexes", "no", "INFO always has the section Search"),
		flag("search-enable-unstable-features", "no", noSuchFeature),
		flag("search-_simulate-in-flex", "no", noSuchFeature),
	}
}

// requestSettings returns the settings with which a command runs its query.
func requestSettings(ctx *call.Context) request.Settings {
	st := machine.ContextOf(ctx).State
	if st.Level < call.LevelProduction {
		return request.Settings{}
	}
	values := &st.Settings
	scorer, _ := index.ParseScorer(values.Text(paramScorer)) // checkScorer has accepted it
	return request.Settings{
		Level:            st.Level,
		Dialect:          int(values.Int(paramDialect)),
		Scorer:           scorer,
		TanhFactor:       int(values.Int(paramTanhFactor)),
		SearchResults:    int(values.Int(paramSearchResults)),
		AggregateResults: int(values.Int(paramAggregateResults)),
		AggregateGroups:  int(values.Int(paramAggregateGroups)),
		TimeoutMS:        int(min(values.Int(paramTimeout), math.MaxInt32)),
	}
}

// patternLimits returns the limits on the patterns in a query.
func patternLimits(ctx *call.Context) query.PatternLimits {
	st := machine.ContextOf(ctx).State
	if st.Level < call.LevelProduction {
		return query.PatternLimits{}
	}
	return query.PatternLimits{MinAffix: st.Settings.Int(paramMinPrefix), MaxTerms: st.Settings.Int(paramExpansions)}
}
