package call

import (
	"iter"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value"
)

// An Element is one element of an array reply, or null.
type Element struct {
	value.Value
	Paged *value.PagedString // if not nil, the element is this string instead of Value
	Found bool
}

// AnswerElements answers with an array of ctx.Elements. Handlers collect all the elements beforehand, so that the work for their total size
// can be counted before any part of the reply is written.
func (ctx *Context) AnswerElements() {
	size := 0
	for i := range ctx.Elements {
		size += ctx.Elements[i].Len() + value.String{Paged: ctx.Elements[i].Paged}.Len()
	}
	ctx.SpendBytes(size)
	ctx.Out.Array(len(ctx.Elements))
	for i := range ctx.Elements {
		if e := &ctx.Elements[i]; e.Paged != nil {
			s := value.String{Paged: e.Paged}
			ctx.AnswerRange(s, 0, s.Len())
		} else if e.Found {
			ctx.Out.Bulk(e.Bytes(ctx.Digits[:]))
		} else {
			ctx.Out.Null()
		}
	}
}

// A pieceSink is a reply.Sink that can write a bulk string of size bytes from its pieces.
type pieceSink interface {
	BulkPieces(size int, pieces iter.Seq[[]byte])
}

// AnswerRange answers with the bytes of s in the range [from, to). The caller counts the work.
func (ctx *Context) AnswerRange(s value.String, from, to int) {
	if s.Paged == nil {
		ctx.Out.Bulk(s.Flat[from:to])
	} else if out, ok := ctx.Out.(pieceSink); ok {
		out.BulkPieces(to-from, s.Pieces(from, to))
	} else if ctx.Out != reply.Discard {
		ctx.Out.Bulk(s.Range(from, to))
	}
}
