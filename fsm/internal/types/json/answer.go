package json

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// This file contains the ways to write a value as a reply. None of them counts work, because a reply that has begun cannot be stopped.

// workOfReply returns the work of writing a value in any of these ways. The caller must spend that work. Computing it takes work
// too, which workOfReply spends itself.
func workOfReply(ctx *call.Context, n document.Node) int64 {
	ctx.Spend(n.Work())
	return n.WorkDecoding()
}

// answerText writes a value as JSON text.
func answerText(ctx *call.Context, n document.Node) {
	ctx.Scratch = n.AppendJSON(ctx.Scratch[:0])
	ctx.Out.Bulk(ctx.Scratch)
}

// answerExpanded writes a value with the types of RESP3.
func answerExpanded(ctx *call.Context, n document.Node) {
	switch n.Kind() {
	case document.Null:
		ctx.Out.Null()
	case document.Bool:
		ctx.Out.Bool(n.Bool())
	case document.Int:
		ctx.Out.Int(n.Int())
	case document.Float:
		ctx.Out.Decimal(number.AppendShortest(ctx.Digits[:0], n.Float()))
	case document.String:
		ctx.Out.Bulk(n.Text())
	case document.Array:
		ctx.Out.Array(n.Len())
		answerChildren(ctx, n, answerExpanded)
	case document.Object:
		ctx.Out.Map(n.Len())
		answerChildren(ctx, n, answerExpanded)
	}
}

// answerShallow is like answerExpanded, but writes strings and containers as JSON text.
func answerShallow(ctx *call.Context, n document.Node) {
	if isShallowText(n) {
		answerText(ctx, n)
	} else {
		answerExpanded(ctx, n)
	}
}

func isShallowText(n document.Node) bool { return n.IsContainer() || n.Kind() == document.String }

// answerBracketed writes a value as JSON.RESP does: a container is an array that begins with its bracket.
func answerBracketed(ctx *call.Context, n document.Node) {
	switch n.Kind() {
	case document.Bool:
		ctx.Out.Status(strconv.FormatBool(n.Bool()))
	case document.Array:
		ctx.Out.Array(1 + n.Len())
		ctx.Out.Status("[")
		answerChildren(ctx, n, answerBracketed)
	case document.Object:
		ctx.Out.Array(1 + 2*n.Len())
		ctx.Out.Status("{")
		answerChildren(ctx, n, answerBracketed)
	default:
		answerExpanded(ctx, n)
	}
}

func answerChildren(ctx *call.Context, n document.Node, answer func(*call.Context, document.Node)) {
	for s, child := range n.Children() {
		if s.Name != nil {
			ctx.Out.Bulk(s.Name)
		}
		answer(ctx, child)
	}
}
