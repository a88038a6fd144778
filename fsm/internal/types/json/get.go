package json

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

func getCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "json.get", Usage: "key [INDENT indent] [NEWLINE newline] [SPACE space] [FORMAT format] [path [path ...]]", Since: "8.0.0",
			Summary: "Return the values at paths as JSON text", Complexity: perByte, Flags: command.ReadOnly,
			Keys: command.OneKey(command.RO | command.Access), Handler: handler(getCommand)},
		{Name: "json.mget", Usage: "key [key ...] path", Since: "8.0.0",
			Summary: "Return the values at a path in several documents", Complexity: perByte, Flags: command.ReadOnly,
			Spread: command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinInKeyOrder, Divide: divideMGet},
			Keys:   command.KeyRange(1, -2, 1, command.RO|command.Access), Handler: handler(mgetCommand)},
	}
}

// A replyFormat is the value of the option FORMAT.
type replyFormat uint8

const (
	formatText replyFormat = iota
	formatShallow
	formatExpanded
)

// parseReplyFormat parses the value of FORMAT. textWord is the command's name for formatText, such as STRING.
func parseReplyFormat(arg []byte, textWord string) (replyFormat, error) {
	switch string(arg) {
	case textWord:
		return formatText, nil
	case "EXPAND1":
		return formatShallow, nil
	case "EXPAND":
		return formatExpanded, nil
	}
	return 0, errReplyFormat
}

type getOptions struct {
	style     document.Style
	format    replyFormat
	hasFormat bool
}

// parse stores the options of JSON.GET in o, and appends the other arguments to paths. If there are none, it appends the root path.
func (o *getOptions) parse(ctx *call.Context, paths [][]byte) (_ [][]byte, err error) {
	var format []byte
	for args := ctx.Args[2:]; len(args) > 0; args = args[1:] {
		var option *[]byte
		switch {
		case command.IsWord(args[0], "INDENT"):
			option = &o.style.Indent
		case command.IsWord(args[0], "NEWLINE"):
			option = &o.style.Newline
		case command.IsWord(args[0], "SPACE"):
			option = &o.style.Space
		case command.IsWord(args[0], "FORMAT"):
			option = &format
			o.hasFormat = true
		case command.IsWord(args[0], "NOESCAPE"): // has no effect: characters beyond ASCII are never escaped
			continue
		default:
			paths = append(paths, args[0])
			continue
		}
		args = args[1:]
		if len(args) == 0 {
			return nil, errArity(ctx)
		}
		*option = args[0]
	}
	if o.hasFormat {
		o.format, err = parseReplyFormat(format, "STRING")
	}
	if len(paths) == 0 {
		paths = append(paths, pathIn(nil))
	}
	return paths, err
}

// refusal returns the error for a reply that is ready but cannot be sent, or nil. It is called last, so that the work that the command
// counts does not depend on the client's protocol.
func (o *getOptions) refusal(ctx *call.Context, p *document.Printer) error {
	switch {
	case p.Overflowed() && ctx.State.Level >= call.LevelDefaults: // it rolls a transaction back, so it must not depend on the protocol
		return errLongReply
	case o.hasFormat && !ctx.Out.RESP3():
		return errFormatRESP2
	case p.Overflowed():
		return errLongReply
	}
	return nil
}

func getCommand(ctx *call.Context) error {
	var o getOptions
	paths, err := o.parse(ctx, make([][]byte, 0, 1))
	if err != nil {
		return err
	}
	doc, err := read(ctx, ctx.Args[1])
	p := newPrinter(ctx, o.style)
	switch {
	case err != nil:
	case doc == nil:
		return nullOr(ctx, o.refusal(ctx, &p))
	case o.format != formatText:
		return o.answerTyped(ctx, &p, doc.Root(), paths)
	case len(paths) == 1:
		err = printReply(ctx, &p, func() error { return printPath(ctx, &p, doc.Root(), paths[0]) })
	default:
		err = printReply(ctx, &p, func() error { return printPaths(ctx, &p, doc.Root(), paths) })
	}
	if err == nil {
		err = o.refusal(ctx, &p)
	}
	if err == nil {
		ctx.Out.Bulk(p.Text)
	}
	return err
}

// printPath prints the values that a path selects. If it returns an error, it has printed nothing.
func printPath(ctx *call.Context, p *document.Printer, root document.Node, path []byte) error {
	legacy := jsonpath.IsLegacy(path)
	values, err := selectValues(ctx, new([1]document.Node), root, path, legacy)
	if err != nil {
		return err
	}
	return printValues(p, values, legacy)
}

func printValues(p *document.Printer, values []document.Node, legacy bool) error {
	if legacy {
		if len(values) == 0 {
			return errNoPath
		}
		p.Value(values[0])
		return nil
	}
	p.Open('[')
	for _, n := range values {
		p.Next(nil)
		p.Value(n)
	}
	p.Close(']')
	return nil
}

// printPaths prints an object with a member for each path. As in Redis, an invalid path gets no member.
func printPaths(ctx *call.Context, p *document.Printer, root document.Node, paths [][]byte) error {
	legacy := !slices.ContainsFunc(paths, func(path []byte) bool { return !jsonpath.IsLegacy(path) })
	printed := map[string]bool{}
	p.Open('{')
	for _, path := range paths {
		values, err := selectValues(ctx, new([1]document.Node), root, path, legacy)
		if err != nil || printed[string(path)] {
			continue
		}
		printed[string(path)] = true
		p.Next(path)
		if err := printValues(p, values, legacy); err != nil {
			return err
		}
		if p.Overflowed() {
			break
		}
	}
	p.Close('}')
	return nil
}

// answerTyped replies with an array of values for each path. As in Redis, an invalid path has no values.
func (o *getOptions) answerTyped(ctx *call.Context, p *document.Printer, root document.Node, paths [][]byte) error {
	var selected [][]document.Node
	var unprinted int64
	_ = printReply(ctx, p, func() error {
		selected, unprinted = o.selectTyped(ctx, p, root, paths)
		return nil
	})
	ctx.KeepReply(unprinted)
	if err := o.refusal(ctx, p); err != nil {
		return err
	}
	ctx.Out.Array(len(selected))
	for _, values := range selected {
		ctx.Out.Array(len(values))
		for _, n := range values {
			answerExpanded(ctx, n)
		}
	}
	return nil
}

// selectTyped returns the values for answerTyped, and counts the work of writing them. The values are incomplete if p.Measuring is true
// afterwards. It also returns the size in bytes of the values that it has not printed to p.
func (o *getOptions) selectTyped(ctx *call.Context, p *document.Printer, root document.Node, paths [][]byte) ([][]document.Node, int64) {
	var unprinted int64
	selected := make([][]document.Node, len(paths))
	work := int64(0)
	memory := footprint(0)
	for i, path := range paths {
		selected[i], _ = selectValues(ctx, new([1]document.Node), root, path, false)
		for j, n := range selected[i] {
			if o.format != formatShallow || !isShallowText(n) {
				work += call.WorkVisit + workOfReply(ctx, n)
				memory.grow(ctx, matchBytes+n.Size())
				unprinted += int64(n.Size())
				continue
			}
			from := p.Len()
			p.Value(n)
			size, textWork := document.StringCost(p.Len() - from)
			ctx.Spend(textWork)
			work += call.WorkVisit + textWork
			memory.grow(ctx, matchBytes+size)
			if !p.Measuring() {
				selected[i][j] = document.NewString(p.Text[from:])
			}
		}
	}
	ctx.Spend(work)
	return selected, unprinted
}

func mgetCommand(ctx *call.Context) error {
	keys := ctx.Args[1 : len(ctx.Args)-1]
	path := ctx.Args[len(ctx.Args)-1]
	p := newPrinter(ctx, document.Style{})
	docs := make([]*document.Document, 0, len(keys))
	offsets := make([]int, len(keys)+1)
	err := printReply(ctx, &p, func() error {
		for i, key := range keys {
			if i == len(docs) { // a lookup has side effects, so do not repeat it when printReply runs this function again
				doc, _ := read(ctx, key)
				docs = append(docs, doc)
			}
			if docs[i] != nil {
				_ = printPath(ctx, &p, docs[i].Root(), path) // every error becomes a null
			}
			offsets[i+1] = p.Len()
			if p.Overflowed() {
				return errLongReply
			}
		}
		return nil
	})
	if err != nil || p.Measuring() {
		return err
	}
	ctx.Out.Array(len(keys))
	for i := range keys {
		if text := p.Text[offsets[i]:offsets[i+1]]; len(text) > 0 {
			ctx.Out.Bulk(text)
		} else {
			ctx.Out.Null()
		}
	}
	return nil
}

func divideMGet(args [][]byte) command.Division {
	last := len(args) - 1
	return command.Division{Keys: args[1:last], Part: func(nameAndKeys [][]byte) [][]byte { return append(nameAndKeys, args[last]) }}
}
