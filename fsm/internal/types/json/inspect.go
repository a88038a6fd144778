package json

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

func inspectCommands() []*command.Spec {
	key := withPath(command.OneKey(command.RO))
	contents := command.OneKey(command.RO | command.Access)
	objlen := query{accepts: is(document.Object), compute: length, answer: answerExpanded,
		noKey: errNoObject, legacyWrongKind: errExpectedObject}
	objkeys := query{accepts: is(document.Object), compute: names, answer: answerExpanded, noKey: errNoKey, legacyWrongKind: errNoObject}
	resp := query{answer: answerBracketed, legacyNoMatch: errNoPath}
	return []*command.Spec{
		{Name: "json.type", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.ReadOnly,
			Summary: "Return the types of the values at a path", Keys: key, Handler: handler(typeCommand)},
		{Name: "json.objlen", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.ReadOnly,
			Summary: "Count the members of the objects at a path", Keys: key, Handler: handler(objlen.run)},
		{Name: "json.objkeys", Usage: "key [path]", Since: "8.0.0", Complexity: "O(N) for N members", Flags: command.ReadOnly,
			Summary: "Return the names in the objects at a path", Keys: contents, Handler: handler(objkeys.run)},
		{Name: "json.resp", Usage: "key [path]", Since: "8.0.0", Complexity: perByte, Flags: command.ReadOnly,
			Summary: "Return the values at a path as nested arrays", Keys: contents, Handler: handler(resp.run)},
		{Name: "json.debug", Since: "8.0.0", Summary: "Inspect documents", Sub: []*command.Spec{
			{Name: "memory", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.ReadOnly,
				Summary: "Estimate the memory of the values at a path, in bytes",
				Keys:    withPath(command.KeyAt(2, command.RO)), Handler: handler(memoryCommand)},
			command.HelpSub("8.0.0", call.Handler(call.Help)),
		}},
	}
}

func names(ctx *call.Context, object document.Node) document.Node { return editor(ctx).Names(object) }

// typeCommand implements JSON.TYPE. It cannot use the type query, because in RESP3 it wraps every reply except an error in an array.
func typeCommand(ctx *call.Context) error {
	doc, err := read(ctx, ctx.Args[1])
	if err != nil {
		return err
	}
	path := pathIn(ctx.Args[2:])
	legacy := jsonpath.IsLegacy(path)
	var values []document.Node
	if doc != nil {
		values, err = selectValues(ctx, new([1]document.Node), doc.Root(), path, legacy)
		if err != nil && !legacy {
			return err
		}
	}
	if ctx.Out.RESP3() {
		ctx.Out.Array(1)
	}
	if doc != nil && !legacy {
		ctx.Out.Array(len(values))
	} else if len(values) == 0 {
		ctx.Out.Null()
	}
	for _, n := range values {
		ctx.Out.Text(typeName(n))
	}
	return nil
}

func typeName(n document.Node) string {
	if n.IsInteger() {
		return "integer"
	}
	return [...]string{document.Null: "null", document.Bool: "boolean", document.Float: "number", document.String: "string",
		document.Array: "array", document.Object: "object"}[n.Kind()]
}

func memoryCommand(ctx *call.Context) error {
	path := pathIn(ctx.Args[3:])
	doc, err := read(ctx, ctx.Args[2])
	switch {
	case err != nil:
		return err
	case doc != nil:
		bytes := func(_ *call.Context, n document.Node) document.Node { return document.NewInt(n.Bytes()) }
		return query{compute: bytes, answer: answerExpanded, legacyNoMatch: errNoPath}.runOn(ctx, doc, path)
	case jsonpath.IsLegacy(path):
		ctx.Out.Int(0)
	default:
		ctx.Out.Array(0)
	}
	return nil
}
