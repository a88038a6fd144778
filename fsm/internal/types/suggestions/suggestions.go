// Package suggestions implements dictionaries for autocompletion: the FT.SUG commands of Redis 8.
//
// A dictionary is a radix tree of suggestions, each with a score and an optional payload. Every edge knows the highest score below it. A
// search walks the branches that fit the prefix, keeps the best results in a heap, and skips the branches that cannot beat them.
//
// Among suggestions that rank equally, the order of the edges decides. That order depends on the order of the changes, much as in Redis. It
// is part of the value: all formats list the suggestions in the order of the tree, and reading them back gives the same tree.
//
//   - dictionary.go and node.go implement the value.
//   - search.go, matcher.go and ranking.go find the best suggestions for a prefix.
//   - rdb.go and pieces.go implement the formats.
//   - cmd_*.go are the handlers, and errors.go has their errors.
package suggestions

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "suggestions",
		Type: &datatype.Type{
			Module:   command.Module{Name: "search", Version: 80600, Category: "search"},
			Level:    call.LevelProduction,
			Codec:    codec(),
			Commands: commands,
			Examples: datatype.Examples{
				Add:       "FT.SUGADD KEY # 1",
				Arguments: map[string][]string{"prefix": {"", "1", "a"}, "max": {"1", "1000000"}},
				Calls:     map[string][]string{"ft.sugget": {"KEY 1 FUZZY MAX 1000000 WITHSCORES WITHPAYLOADS"}},
			},
		},
	}
}

func commands() []*command.Spec {
	const oneSuggestion = "O(L) for a suggestion of L characters"
	read := command.OneKey(command.RO | command.Access)
	write := command.OneKey(command.RW | command.Access | command.Update)
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "ft.sugadd", Usage: "key string score:double [INCR] [PAYLOAD payload]", Since: "8.0.0", Complexity: oneSuggestion,
			Summary: "Add a suggestion to a dictionary for autocompletion", Flags: command.Write | command.DenyOOM, Keys: write,
			Handler: call.Handler(addCommand), Replicate: call.Replicator(replicateAdd),
			Differs: "A score of 0 is stored. A text that is empty, too long or not UTF-8 is an error."},
		{Name: "ft.sugdel", Usage: "key string", Since: "8.0.0", Complexity: oneSuggestion,
			Summary: "Delete a suggestion", Flags: command.Write, Keys: write, Handler: call.Handler(deleteCommand), Replicate: asIs},
		{Name: "ft.sugget", Usage: "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max:integer] [TRIM]", Since: "8.0.0",
			Complexity: "O(N) for N suggestions that match", Summary: "Return the best suggestions for a prefix",
			Flags: command.ReadOnly, Keys: read, Handler: call.Handler(getCommand)},
		{Name: "ft.suglen", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Count the suggestions in a dictionary", Flags: command.ReadOnly, Keys: read, Handler: call.Handler(lenCommand)},
	}
}
