package json

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Limits on the length of the text in a reply, in bytes.
const (
	maxReply  = 512 << 20
	longReply = 1 << 20 // a longer text is measured before it is printed
)

func newPrinter(ctx *call.Context, style document.Style) document.Printer {
	return document.Printer{Text: ctx.Scratch[:0], Style: style, Meter: ctx, Limit: maxReply, Keep: longReply}
}

// printReply calls fill, which prints a reply to p. fill may run twice, because a short path can produce a huge reply. Once the text is
// longer than longReply, the first run only measures it. fill then runs again with a buffer of the right size, unless the text exceeds the
// limits or the reply is discarded; in those cases p.Measuring stays true. Only the work of the first run is counted, so the work is the
// same on all nodes.
func printReply(ctx *call.Context, p *document.Printer, fill func() error) error {
	before := ctx.Meter
	err := fill()
	ctx.Scratch = p.Text
	if err != nil || p.Overflowed() {
		return err
	}
	ctx.KeepReply(int64(p.Len()))
	if !p.Measuring() || ctx.Out == reply.Discard {
		return nil
	}
	counted := ctx.Meter
	ctx.Meter = before
	*p = document.Printer{Text: make([]byte, 0, p.Len()), Style: p.Style, Meter: ctx, Limit: maxReply}
	err = fill()
	ctx.Meter = counted
	return err
}
