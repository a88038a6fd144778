package json

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

func scalarCommands() []*command.Spec {
	const overflows = "Integer overflow is an error. In Redis 8.6 the value wraps around."
	key := command.OneKey(command.RW | command.Access | command.Update)
	asIs := call.Replicator(call.AsIs)
	sum := arithmetic{addInts, func(a, b float64) float64 { return a + b }}
	product := arithmetic{multiplyInts, func(a, b float64) float64 { return a * b }}
	strlen := query{accepts: is(document.String), compute: length, answer: answerExpanded,
		noKey: errNoKey, legacyNoMatch: errNoPath, legacyWrongKind: errExpectedString}
	return []*command.Spec{
		{Name: "json.numincrby", Usage: "key path value", Since: "8.0.0", Complexity: perMatch, Flags: command.Write | command.Amplifies,
			Summary: "Add to the numbers at a path", Differs: overflows, Keys: key, Handler: handler(sum.run), Replicate: asIs},
		{Name: "json.nummultby", Usage: "key path value", Since: "8.0.0", Complexity: perMatch, Flags: command.Write | command.Amplifies,
			Summary: "Multiply the numbers at a path", Differs: overflows, Keys: key, Handler: handler(product.run), Replicate: asIs},
		{Name: "json.toggle", Usage: "key path", Since: "8.0.0", Complexity: perMatch, Flags: command.Write,
			Summary: "Negate the booleans at a path", Keys: key, Handler: handler(toggleCommand), Replicate: asIs},
		{Name: "json.strappend", Usage: "key [path] value", Since: "8.0.0", Complexity: perByte, Flags: storeFlags,
			Summary: "Append to the strings at a path",
			Keys:    withPathBefore(1, command.OneKey(command.RW|command.Insert)), Handler: handler(strappendCommand), Replicate: asIs},
		{Name: "json.strlen", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.ReadOnly,
			Summary: "Return the lengths of the strings at a path, in bytes",
			Keys:    withPath(command.OneKey(command.RO)), Handler: handler(strlen.run)},
	}
}

// arithmetic is an operation on numbers. Two integers give an integer.
type arithmetic struct {
	ints   func(a, b int64) (_ int64, fits bool)
	floats func(a, b float64) float64
}

func addInts(a, b int64) (int64, bool) {
	sum := a + b
	fits := (sum > a) == (b > 0) // the sum moves in the direction of b unless it wraps
	return sum, fits
}

func multiplyInts(a, b int64) (int64, bool) {
	product := a * b
	overflows := b != 0 && product/b != a
	negatesMin := a == math.MinInt64 && b == -1 // in this case product/b overflows too, so the check above misses it
	return product, !overflows && !negatesMin
}

func (op arithmetic) run(ctx *call.Context) error {
	operand, operandErr := parseOperand(ctx, ctx.Args[3]) // as in Redis, an invalid operand matters only if there is a match
	if operandErr == nil && !operand.IsNumber() {
		operandErr = errOperand
	}
	change := func(old document.Node, _ int) (document.Node, result, error) {
		if operandErr != nil {
			return old, result{}, operandErr
		}
		ctx.Spend(old.WorkDecoding() + operand.WorkDecoding())
		n, err := op.apply(old, operand)
		return n, result{value: n, valid: true}, err
	}
	u := update{accepts: document.Node.IsNumber, change: change, answer: answerNumbers}
	return u.run(ctx, ctx.Args[2])
}

func (op arithmetic) apply(a, b document.Node) (document.Node, error) {
	if a.Kind() == document.Int && b.Kind() == document.Int {
		if i, fits := op.ints(a.Int(), b.Int()); fits {
			return document.NewInt(i), nil
		}
		return a, errOverflow
	}
	if f := op.floats(a.Float(), b.Float()); !math.IsInf(f, 0) {
		return document.NewFloat(f), nil
	}
	return a, errNotFinite
}

// answerNumbers replies with the new numbers. RESP3 always gets an array. RESP2 gets JSON text: the last match for a legacy path, and
// an array of all matches otherwise.
func answerNumbers(ctx *call.Context, o outcome) error {
	switch {
	case ctx.Out.RESP3():
		answerEach(ctx, o.results, answerExpanded)
	case o.legacy:
		return o.answer(ctx, answerText, o.lastMatched, errNoNumber)
	default:
		text := append(ctx.Scratch[:0], '[')
		for i, r := range o.results {
			if i > 0 {
				text = append(text, ',')
			}
			text = r.value.AppendJSON(text)
		}
		ctx.Scratch = append(text, ']')
		ctx.Out.Bulk(ctx.Scratch)
	}
	return nil
}

func toggleCommand(ctx *call.Context) error {
	change := func(old document.Node, _ int) (document.Node, result, error) {
		n := document.NewBool(!old.Bool())
		return n, result{value: n, valid: true}, nil
	}
	answer := func(ctx *call.Context, o outcome) error {
		if o.legacy {
			return o.answer(ctx, answerText, o.lastMatched, errNoBool)
		}
		answerEach(ctx, o.results, answerBit)
		return nil
	}
	u := update{accepts: is(document.Bool), change: change, answer: answer}
	return u.run(ctx, ctx.Args[2])
}

func answerBit(ctx *call.Context, n document.Node) {
	if n.Bool() {
		ctx.Out.Int(1)
	} else {
		ctx.Out.Int(0)
	}
}

func strappendCommand(ctx *call.Context) error {
	valuePos := min(3, len(ctx.Args)-1)                         // 2 if the path is omitted
	suffix, operandErr := parseOperand(ctx, ctx.Args[valuePos]) // as in Redis, an invalid operand matters only if there is a match
	if operandErr == nil && suffix.Kind() != document.String {
		operandErr = errExpectedString
	}
	change := func(old document.Node, _ int) (document.Node, result, error) {
		if operandErr != nil {
			return old, result{}, operandErr
		}
		ctx.Spend(old.Work() + suffix.Work())
		return withLength(ctx, document.NewString(old.Text(), suffix.Text()))
	}
	answer := func(ctx *call.Context, o outcome) error {
		return o.answer(ctx, answerExpanded, o.lastMatched, errNoString)
	}
	u := update{accepts: is(document.String), change: change, answer: answer}
	return u.run(ctx, pathIn(ctx.Args[2:valuePos]))
}
