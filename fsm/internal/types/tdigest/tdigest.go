// Package tdigest implements t-digests: the TDIGEST commands of Redis 8.
//
// A t-digest estimates quantiles of a stream of numbers (Dunning and Ertl, "Computing extremely accurate quantiles using t-digests"). It is
// a sorted list of centroids, each of which stands for some neighbouring observations. A new observation becomes a centroid of its own.
// When the list is full, it is compressed: neighbours are combined, into large centroids near the median and small ones near the ends.
// Capacity, compression and estimates follow RedisBloom, so a t-digest can move between the two servers.
//
// Redis compresses a t-digest whenever it reads or saves it. Here neither may change the value, because they happen on one node only.
// Instead, reads use a summary, which is a compressed copy, and the RDB encoding preserves a list that is not compressed.
//
//   - digest.go and centroids.go implement the value, and summary.go the estimates. They know nothing of keys and replies.
//   - rdb.go and pieces.go implement the formats.
//   - cmd_*.go are the handlers, and errors.go has their errors.
package tdigest

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "tdigest",
		Type: &datatype.Type{
			Module:   command.Module{Name: "bf", Version: 80600, Category: "tdigest"},
			Level:    call.LevelProduction,
			Codec:    codec(),
			Commands: func() []*command.Spec { return append(writeCommands(), readCommands()...) },
			Examples: datatype.Examples{
				Create: "TDIGEST.CREATE KEY COMPRESSION 1000",
				Add:    "TDIGEST.ADD KEY #",
				Arguments: map[string][]string{"compression": {"1", "100"}, "value": {"1", "2.5", "-7"}, "quantile": {"0", "0.5", "0.99"},
					"rank": {"0", "3"}, "reverse_rank": {"0", "3"}, "low_cut_quantile": {"0", "0.1"}, "high_cut_quantile": {"0.9", "1"}},
				Calls: map[string][]string{"tdigest.create": {"destination COMPRESSION 100000"}},
			},
		},
	}
}

func writeCommands() []*command.Spec {
	const flags = command.Write | command.DenyOOM
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "tdigest.create", Usage: "key [COMPRESSION compression:integer]", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Create an empty t-digest", Flags: flags | command.Amplifies | command.Fast,
			Keys: command.OneKey(command.RW | command.Insert), Handler: call.Handler(createCommand), Replicate: asIs},
		{Name: "tdigest.reset", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Remove all observations from a t-digest", Flags: flags | command.Fast,
			Keys: command.OneKey(command.RW | command.Delete), Handler: call.Handler(resetCommand), Replicate: asIs},
		{Name: "tdigest.add", Usage: "key value:double [value:double ...]", Since: "8.0.0",
			Complexity: "O(N log C) amortized, for N values and a compression of C",
			Summary:    "Add observations to a t-digest", Flags: flags,
			Keys: command.OneKey(command.RW | command.Insert), Handler: call.Handler(addCommand), Replicate: asIs},
		{Name: "tdigest.merge",
			Usage: "destination-key:key numkeys source-key:key [source-key:key ...] [COMPRESSION compression:integer] [OVERRIDE]",
			Since: "8.0.0", Complexity: "O(N*C log C) for N keys and a compression of C",
			Summary: "Merge t-digests into one", Flags: flags | command.Amplifies,
			Keys:    command.Keys(command.KeyAt(1, command.RW|command.Access|command.Update), command.KeyNum(2, command.RO|command.Access)),
			Differs: "The result is compressed at once, and the sources do not change.",
			// A Redis replica would compress its sources, so it gets the result instead of the command.
			Handler: call.Handler(mergeCommand), Replicate: call.Replicator((*call.Context).SendOwnKey)},
	}
}

func readCommands() []*command.Spec {
	const (
		flags     = command.ReadOnly | command.Fast
		values    = "key value:double [value:double ...]"
		estimates = "O(N log C) for N arguments and a compression of C, and O(C) for the first read after a write"
		unchanged = "Redis compresses the t-digest. Here the estimate comes from a compressed copy."
	)
	keys := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "tdigest.min", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Return the smallest observation of a t-digest", Flags: flags, Keys: keys, Handler: call.Handler(minCommand)},
		{Name: "tdigest.max", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Return the largest observation of a t-digest", Flags: flags, Keys: keys, Handler: call.Handler(maxCommand)},
		{Name: "tdigest.info", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Describe a t-digest", Flags: flags, Keys: keys, Handler: call.Handler(infoCommand)},
		{Name: "tdigest.quantile", Usage: "key quantile:double [quantile:double ...]", Since: "8.0.0", Complexity: estimates,
			Summary: "Estimate the values at quantiles", Differs: unchanged, Flags: flags, Keys: keys, Handler: call.Handler(quantileCommand)},
		{Name: "tdigest.cdf", Usage: values, Since: "8.0.0", Complexity: estimates,
			Summary: "Estimate the fractions of the observations that are below values", Differs: unchanged, Flags: flags, Keys: keys,
			Handler: call.Handler(cdfCommand)},
		{Name: "tdigest.rank", Usage: values, Since: "8.0.0", Complexity: estimates,
			Summary: "Estimate how many observations are below values", Differs: unchanged, Flags: flags, Keys: keys,
			Handler: call.Handler(rankCommand)},
		{Name: "tdigest.revrank", Usage: values, Since: "8.0.0", Complexity: estimates,
			Summary: "Estimate how many observations are above values", Differs: unchanged, Flags: flags, Keys: keys,
			Handler: call.Handler(revrankCommand)},
		{Name: "tdigest.byrank", Usage: "key rank:integer [rank:integer ...]", Since: "8.0.0", Complexity: estimates,
			Summary: "Estimate the values at ranks, counted from the smallest", Differs: unchanged, Flags: flags, Keys: keys,
			Handler: call.Handler(byrankCommand)},
		{Name: "tdigest.byrevrank", Usage: "key reverse_rank:integer [reverse_rank:integer ...]", Since: "8.0.0", Complexity: estimates,
			Summary: "Estimate the values at ranks, counted from the largest", Differs: unchanged, Flags: flags, Keys: keys,
			Handler: call.Handler(byrevrankCommand)},
		{Name: "tdigest.trimmed_mean", Usage: "key low_cut_quantile:double high_cut_quantile:double", Since: "8.0.0",
			Complexity: "O(C) for a compression of C", Summary: "Estimate the mean of the observations between two quantiles",
			Differs: unchanged, Flags: command.ReadOnly, Keys: keys, Handler: call.Handler(trimmedMeanCommand)},
	}
}
