package json

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

// A filter compares values, so whether it matches reveals them. A command that otherwise needs no read access must declare where
// its path is.

// withPath declares that a path may follow each key.
func withPath(keys []command.KeySpec) []command.KeySpec { return withPathBefore(0, keys) }

// withPathBefore is like withPath, but for a command whose last n arguments are never the path.
func withPathBefore(n int, keys []command.KeySpec) []command.KeySpec {
	keys[0].Filters = func(args [][]byte, key int) bool { return key+1 < len(args)-n && jsonpath.HasFilter(args[key+1]) }
	return keys
}
