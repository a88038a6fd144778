package json

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

func arrayCommands() []*command.Spec {
	inserts := withPath(command.OneKey(command.RW | command.Insert))
	asIs := call.Replicator(call.AsIs)
	arrlen := query{accepts: is(document.Array), compute: length, answer: answerExpanded,
		noKey: errNoKey, legacyNoMatch: errNoPath, legacyWrongKind: errNoArray}
	return []*command.Spec{
		{Name: "json.arrappend", Usage: "key path value [value ...]", Since: "8.0.0", Complexity: perMatch, Flags: storeFlags,
			Summary: "Append values to the arrays at a path", Keys: inserts, Handler: handler(arrappendCommand), Replicate: asIs},
		{Name: "json.arrinsert", Usage: "key path index value [value ...]", Since: "8.0.0", Complexity: perMatch, Flags: storeFlags,
			Summary: "Insert values into the arrays at a path", Keys: inserts, Handler: handler(arrinsertCommand), Replicate: asIs},
		{Name: "json.arrpop", Usage: "key [FORMAT format] [path [index]]", Since: "8.0.0", Complexity: perMatch, Flags: command.Write,
			Summary: "Remove an element from the arrays at a path, and return it", Differs: "FORMAT also works with RESP2.",
			Keys: command.OneKey(command.RW | command.Access | command.Delete), Handler: handler(arrpopCommand),
			Replicate: call.Replicator(asPlainPop)},
		{Name: "json.arrtrim", Usage: "key path start stop", Since: "8.0.0", Complexity: "O(N) for N removed elements", Flags: command.Write,
			Summary: "Keep only a range of the arrays at a path",
			Keys:    withPath(command.OneKey(command.RW | command.Delete)), Handler: handler(arrtrimCommand), Replicate: asIs},
		{Name: "json.arrindex", Usage: "key path value [start [stop]]", Since: "8.0.0", Complexity: perByte, Flags: command.ReadOnly,
			Summary: "Find a value in the arrays at a path",
			Keys:    command.OneKey(command.RO | command.Access), Handler: handler(arrindexCommand)},
		{Name: "json.arrlen", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.ReadOnly,
			Summary: "Return the lengths of the arrays at a path", Keys: withPath(command.OneKey(command.RO)), Handler: handler(arrlen.run)},
	}
}

// absolute converts an index that may count from the end to one that counts from the start. The result may lie outside
// the array.
func absolute(index, length int) int {
	if index < 0 {
		return index + length
	}
	return index
}

// nearest is like absolute, but returns the nearest index of an element, and 0 for an empty array.
func nearest(index, length int) int { return max(0, min(absolute(index, length), length-1)) }

func answerLengths(ctx *call.Context, o outcome) error {
	return o.answer(ctx, answerExpanded, o.lastChanged, errNoArray)
}

func arrappendCommand(ctx *call.Context) error {
	answer := func(ctx *call.Context, o outcome) error {
		return o.answer(ctx, answerExpanded, o.lastMatched, errNoArray)
	}
	return insert(ctx, ctx.Args[3:], func(length int) int { return length }, answer)
}

func arrinsertCommand(ctx *call.Context) error {
	var index int
	if err := parseIndexes(ctx.Args[3:4], &index); err != nil {
		return err
	}
	return insert(ctx, ctx.Args[4:], func(length int) int { return absolute(index, length) }, answerLengths)
}

// insert parses texts as JSON values, and inserts them into each array that the path matches, at the index that place returns.
func insert(ctx *call.Context, texts [][]byte, place func(length int) int, answer func(*call.Context, outcome) error) (err error) {
	values := make([]document.Node, len(texts))
	deepest := 0
	for i, text := range texts {
		values[i], err = document.Parse(text, ctx)
		if err != nil {
			return err
		}
		deepest = max(deepest, values[i].Nesting())
	}
	change := func(array document.Node, nesting int) (document.Node, result, error) {
		length := array.Len()
		index := place(length)
		switch {
		case index < 0 || index > length:
			return array, result{}, errBounds
		case nesting+1+deepest > document.MaxNesting:
			return array, result{}, errTooDeep
		}
		for i, v := range values {
			array = editor(ctx).Insert(array, index+i, v)
		}
		return withLength(ctx, array)
	}
	u := update{accepts: is(document.Array), change: change, answer: answer}
	return u.run(ctx, ctx.Args[2])
}

// popArguments splits the arguments after the key of JSON.ARRPOP into the value of FORMAT, which defaults to STRINGS, and the rest.
func popArguments(ctx *call.Context) (format []byte, rest [][]byte) {
	if len(ctx.Args) >= 4 && command.IsWord(ctx.Args[2], "FORMAT") {
		return ctx.Args[3], ctx.Args[4:]
	}
	return []byte("STRINGS"), ctx.Args[2:]
}

// asPlainPop replicates JSON.ARRPOP without FORMAT, which Redis rejects with RESP2.
func asPlainPop(ctx *call.Context) {
	_, rest := popArguments(ctx)
	args := slices.Concat(ctx.Args[1:2], rest)
	if path := pathIn(rest); command.IsWord(path, "FORMAT") { // a member named FORMAT would be mistaken for the option
		args[1] = append([]byte("."), path...)
	}
	ctx.Send("JSON.ARRPOP", args...)
}

// arrpopCommand accepts FORMAT with both protocols, because followers do not know the client's protocol.
func arrpopCommand(ctx *call.Context) error {
	word, args := popArguments(ctx)
	format, err := parseReplyFormat(word, "STRINGS")
	path := pathIn(args)
	index := -1
	switch {
	case err != nil:
		return err
	case format != formatText && jsonpath.IsLegacy(path):
		return errFormatLegacy
	case len(args) > 1:
		_ = parseIndexes(args[1:2], &index) // Redis treats an invalid index as -1
	}
	change := func(array document.Node, _ int) (document.Node, result, error) {
		step := document.Step{Index: nearest(index, array.Len())}
		popped, found := array.Child(step)
		return editor(ctx).Remove(array, step), result{value: popped, valid: found}, nil
	}
	write := [...]func(*call.Context, document.Node){formatText: answerText, formatShallow: answerShallow, formatExpanded: answerExpanded}
	answer := func(ctx *call.Context, o outcome) error {
		return o.answer(ctx, write[format], o.lastChanged, errNoArray)
	}
	u := update{accepts: is(document.Array), change: change, answer: answer}
	return u.run(ctx, path)
}

func arrtrimCommand(ctx *call.Context) error {
	var start, stop int
	if err := parseIndexes(ctx.Args[3:], &start, &stop); err != nil {
		return err
	}
	change := func(array document.Node, _ int) (document.Node, result, error) {
		length := array.Len()
		from := max(0, absolute(start, length))
		to := min(nearest(stop, length)+1, length)
		return withLength(ctx, editor(ctx).Slice(array, min(from, to), to))
	}
	u := update{accepts: is(document.Array), change: change, answer: answerLengths}
	return u.run(ctx, ctx.Args[2])
}

func arrindexCommand(ctx *call.Context) error {
	if len(ctx.Args) > 6 {
		return errArity(ctx)
	}
	var start, stop int
	if err := parseIndexes(ctx.Args[4:], &start, &stop); err != nil {
		return err
	}
	if stop == 0 {
		stop = document.MaxSize
	}
	wanted, err := parseOperand(ctx, ctx.Args[3])
	if err != nil {
		return err
	}
	find := func(ctx *call.Context, array document.Node) document.Node {
		ctx.Spend(array.WorkLen())
		length := array.Len()
		for i, element := range array.Range(nearest(start, length), absolute(stop, length)) {
			if document.Identical(element, wanted, ctx) {
				return document.NewInt(int64(i))
			}
		}
		return document.NewInt(-1)
	}
	return query{accepts: is(document.Array), compute: find, answer: answerExpanded,
		noKey: errNoPath, legacyNoKey: errNoPath, legacyNoMatch: errNoPath, legacyWrongKind: errExpectedArray}.run(ctx)
}
