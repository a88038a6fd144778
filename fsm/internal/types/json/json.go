// Package json implements the JSON commands of Redis 8.6. Package document stores the values, and package jsonpath selects them.
//
// Most commands take a path, and have two forms of reply. For a JSONPath, which begins with $, they reply with an array that has an element
// for each match, and a null where the match has the wrong kind. For a legacy path (jsonpath.IsLegacy) they reply with the result for a
// single match, or with an error. Such a command is declared as a query (query.go) if it reads, and as an update (update.go) if it writes.
//
// A write computes a new root in a draft, and stores it once nothing can fail. So a command that fails changes nothing.
package json

import (
	"errors"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "json",
		Type: &datatype.Type{
			Module: command.Module{Name: "ReJSON", Version: 80600, Category: "json"},
			Level:  call.LevelModules,
			Codec:  document.Codec(),
			Commands: func() []*command.Spec {
				return slices.Concat(getCommands(), setCommands(), deleteCommands(), scalarCommands(), arrayCommands(), inspectCommands())
			},
			Examples: datatype.Examples{Arguments: map[string][]string{
				"path": {"$", "$", "$..*", "$..n", "$.list", ".list", "$.list[*]", "$.list[0].n", "$.list[0].on",
					"$.list[1].text", "$.list[?(@.n>1)].text"},
				"value":  {"1", "2.5", `"text"`, "null", "[]", `{"list":[{"n":1,"on":true},{"n":2,"text":"two"}]}`},
				"format": {"STRING"},
			}},
		},
	}
}

// storeFlags are the flags of a command that stores its arguments at every match.
const storeFlags = command.Write | command.DenyOOM | command.Amplifies

// Values of command.Spec.Complexity.
const (
	perMatch = "O(M log N) for M matches in containers of N values"
	perByte  = "O(N) for N bytes in the matches"
)

// handler adapts a function that either replies, or returns the error to reply with.
func handler(run func(*call.Context) error) call.Handler {
	return func(ctx *call.Context) {
		if err := run(ctx); err != nil {
			refuse(ctx, err)
		}
	}
}

// read looks up a key for reading. The document is nil if the key does not exist.
func read(ctx *call.Context, key []byte) (*document.Document, error) {
	ref, found := ctx.Lookup(key)
	return documentAt(ctx, ref, found)
}

func documentAt(ctx *call.Context, ref keyspace.Ref, found bool) (*document.Document, error) {
	if !found {
		return nil, nil
	}
	if doc, ok := datatype.At[*document.Document](ctx.DB, ref); ok {
		return doc, nil
	}
	return nil, errWrongType
}

// pathIn returns the first of args, or the legacy path of the root if there is none. As in Redis, further arguments are ignored.
func pathIn(args [][]byte) []byte {
	if len(args) == 0 {
		return []byte(".")
	}
	return args[0]
}

// parseOperand parses a JSON argument that the command computes or compares with, instead of storing it. For such arguments, Redis prefixes
// a parse error with ERR.
func parseOperand(ctx *call.Context, text []byte) (document.Node, error) {
	n, err := document.Parse(text, ctx)
	if err != nil && !errors.Is(err, document.ErrNotUTF8) {
		err = document.Error("ERR " + err.Error())
	}
	return n, err
}

// parseIndexes parses args[i] into *into[i]. It clamps each index to ±document.MaxSize, which is beyond both ends of any array.
func parseIndexes(args [][]byte, into ...*int) error {
	for i, arg := range args {
		n, ok := number.ParseInt(arg)
		if !ok {
			return errNotInteger
		}
		*into[i] = int(min(max(n, -document.MaxSize), document.MaxSize))
	}
	return nil
}
