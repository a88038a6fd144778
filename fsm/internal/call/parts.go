package call

import "github.com/redraftdb/redraft/fsm/value"

// Part is one element of an answer, or null.
type Part struct {
	value.Value
	There bool
}

// AnswerParts answers with an array of ctx.Parts. The answer begins when all of them are known, so their size can be
// counted first.
func (ctx *Context) AnswerParts() {
	size := 0
	for i := range ctx.Parts {
		size += ctx.Parts[i].Len()
	}
	ctx.SpendBytes(size)
	ctx.Out.Array(len(ctx.Parts))
	for i := range ctx.Parts {
		if p := &ctx.Parts[i]; p.There {
			ctx.Out.Bulk(p.Bytes(ctx.Digits[:]))
		} else {
			ctx.Out.Null()
		}
	}
}
