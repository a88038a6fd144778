package json

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

// A JSONPath filter compares stored values, so a client can learn them from whether the filter matches. A command that otherwise needs no
// read permission must therefore declare where its path is, so that the ACL check can require that permission if the path has a filter.

// withPath declares that a path may follow each key.
func withPath(keys []command.KeySpec) []command.KeySpec { return withPathBefore(0, keys) }

// withPathBefore is like withPath, but for a command whose last n arguments are never the path.
func withPathBefore(n int, keys []command.KeySpec) []command.KeySpec {
	keys[0].Filters = func(args [][]byte, key int) bool { return key+1 < len(args)-n && jsonpath.HasFilter(args[key+1]) }
	return keys
}
