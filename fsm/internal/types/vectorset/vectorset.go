// Package vectorset implements vector sets: VADD, VSIM and the related commands of Redis 8.
//
// A set has named elements, each with a vector and optional attributes. A vector is stored as its direction, which may be quantized, and
// its length. Only the direction matters for similarity. Each distinct direction is one node of a vector.Graph, the same graph that search
// indexes use, so elements with equal directions share a node. The graph is part of the value: every format stores its links, because
// what a search finds depends on them (docs/internals/decisions/vectors.md).
//
//   - set.go, quantize.go and projection.go implement the value. They know nothing of keys and replies.
//   - rdb_save.go, rdb_load.go and pieces.go implement its formats.
//   - cmd_*.go are the handlers, and errors.go has their errors.
//   - Package filter implements the expressions of VSIM's option FILTER.
package vectorset

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "vectorset",
		Type: &datatype.Type{
			Module:   command.Module{Name: "vectorset", Version: 1, Category: "vectorset"},
			Level:    call.LevelProduction,
			Codec:    codec(),
			Commands: func() []*command.Spec { return append(writeCommands(), readCommands()...) },
			Examples: datatype.Examples{
				Add: "VADD KEY VALUES 3 # 50 -7 #",
				Arguments: map[string][]string{"element": {"1", "2"}, "vector": {"aaa?bbb?ccc?"}, "vector_or_element": {"1", "aaa?bbb?ccc?"},
					"json": {`{"a":1}`}, "attributes": {`{"a":2}`}, "expression": {".a>1"}},
				Calls: map[string][]string{
					"vadd":   {"KEY VALUES 3 1 2 3 1", "KEY VALUES 3 3 -2 1 new", "destination REDUCE 2 VALUES 3 1 2 3 1 BIN"},
					"vsim":   {"KEY VALUES 3 1 2 3 COUNT 1000000 WITHSCORES", "KEY ELE 1 TRUTH", "KEY ELE 1 FILTER .a>1"},
					"vrange": {"KEY - +", "KEY [1 (3 2"},
				},
			},
		},
	}
}

const logarithmic = "O(log N) for N elements"

func writeCommands() []*command.Spec {
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "vadd",
			Usage: "key [REDUCE dim:integer] format=<FP32 | VALUES> vector element [CAS] [quant_type=<NOQUANT | BIN | Q8>] " +
				"[EF build-exploration-factor:integer] [SETATTR attributes] [M numlinks:integer]",
			Since: "8.0.0", Complexity: logarithmic, Summary: "Add an element to a vector set, or replace its vector",
			Flags: command.Write | command.DenyOOM | command.Amplifies, Keys: command.OneKey(command.RW | command.Update),
			Handler: call.Handler(addCommand), Replicate: asIs,
			Differs: "A vector with a NaN or an infinity is rejected. CAS has no effect."},
		{Name: "vrem", Usage: "key element", Since: "8.0.0", Complexity: logarithmic, Summary: "Remove an element from a vector set",
			Flags: command.Write, Keys: command.OneKey(command.RW | command.Delete), Handler: call.Handler(remCommand), Replicate: asIs},
		{Name: "vsetattr", Usage: "key element json", Since: "8.0.0", Complexity: logarithmic,
			Summary: "Set or remove the attributes of an element of a vector set", Flags: command.Write | command.DenyOOM | command.Fast,
			Keys: command.OneKey(command.RW | command.Update), Handler: call.Handler(setattrCommand), Replicate: asIs,
			Differs: "It is rejected when memory is full.", Categories: command.CatOnly | command.CatWrite},
	}
}

func readCommands() []*command.Spec {
	const fast = command.ReadOnly | command.Fast
	const onlyRead = command.CatOnly | command.CatRead // Redis does not list the command in @fast
	keys := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "vsim",
			Usage: "key format=<ELE | FP32 | VALUES> vector_or_element [WITHSCORES] [WITHATTRIBS] [COUNT count] [EPSILON max_distance:double] " +
				"[EF search-exploration-factor:integer] [FILTER expression] [FILTER-EF max-filtering-effort:integer] [TRUTH] [NOTHREAD]",
			Since: "8.0.0", Complexity: "O(log N) for N elements; up to O(N) with FILTER or TRUTH",
			Summary: "Return the elements of a vector set that are most similar to a vector", Flags: command.ReadOnly, Keys: keys,
			Handler: call.Handler(simCommand),
			Differs: "Without FILTER-EF, it returns COUNT elements whenever that many match the filter. Scores may differ slightly."},
		{Name: "vcard", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Count the elements of a vector set", Flags: fast, Keys: keys, Handler: call.Handler(cardCommand),
			Categories: onlyRead},
		{Name: "vdim", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Return the number of dimensions of a vector set", Flags: fast, Keys: keys, Handler: call.Handler(dimCommand),
			Categories: onlyRead},
		{Name: "vemb", Usage: "key element [RAW]", Since: "8.0.0", Complexity: "O(D) for D dimensions",
			Summary: "Return the vector of an element", Flags: fast, Keys: keys, Handler: call.Handler(embCommand),
			Categories: onlyRead},
		{Name: "vlinks", Usage: "key element [WITHSCORES]", Since: "8.0.0", Complexity: "O(M) for M links",
			Summary: "Return the neighbors of an element in each layer of the graph", Flags: fast, Keys: keys,
			Handler: call.Handler(linksCommand), Differs: "Links have a direction, and elements with equal vectors share their links.",
			Categories: onlyRead},
		{Name: "vinfo", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Describe a vector set", Flags: fast, Keys: keys, Handler: call.Handler(infoCommand),
			Differs:    "vset-uid is always 0, and hnsw-max-node-uid does not grow while the ids of removed vectors can be used again.",
			Categories: onlyRead},
		{Name: "vgetattr", Usage: "key element", Since: "8.0.0", Complexity: logarithmic,
			Summary: "Return the attributes of an element of a vector set", Flags: fast, Keys: keys, Handler: call.Handler(getattrCommand),
			Categories: onlyRead},
		{Name: "vrandmember", Usage: "key [count]", Since: "8.0.0", Complexity: "O(K log N) for K of N elements",
			Summary: "Return random elements of a vector set", Flags: command.ReadOnly, Keys: keys, Handler: call.Handler(randmemberCommand),
			Tips: []string{"nondeterministic_output"}},
		{Name: "vismember", Usage: "key element", Since: "8.2.0", Complexity: logarithmic,
			Summary: "Check whether a vector set has an element", Flags: command.ReadOnly, Keys: keys, Handler: call.Handler(ismemberCommand)},
		{Name: "vrange", Usage: "key start:string end:string [count]", Since: "8.4.0", Complexity: "O(log N + K) for K of N elements",
			Summary: "Return the elements of a vector set in a lexicographical range", Flags: command.ReadOnly, Keys: keys,
			Handler: call.Handler(rangeCommand)},
	}
}
