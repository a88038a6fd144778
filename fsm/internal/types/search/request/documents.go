package request

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
)

// documents is the job of FT.MGET: a search for "*" that is restricted to the given keys.
type documents struct{ retrieval }

func parseDocuments(a *arguments) *documents {
	d := &documents{retrieval{text: []byte("*"), plan: pipeline.NewPlan(), budget: a.budget}}
	d.matching.InKeys = a.several("the keys", max(1, len(a.all)))
	d.plan.Add(pipeline.Column{Origin: pipeline.Content})
	return d
}

func (d *documents) gather(ctx *call.Context, t Target, whole bool) error {
	return d.retrieve(ctx, t, whole, style{asStored: true})
}

func (d *documents) answer(out reply.Sink) error {
	r, err := d.finish()
	if err != nil {
		return err
	}
	contents := map[string]expr.Value{}
	for _, row := range r.Rows {
		contents[row.Key] = row.Values[0]
	}
	var all []expr.Value
	size := 0
	for _, key := range d.matching.InKeys { // the keys may repeat
		content := contents[string(key)]
		if err := d.budget.Reserve(content.Size()); err != nil {
			return err
		}
		all = append(all, content)
		size += content.Size()
	}
	for _, row := range r.Rows { // finish has counted each document once, so only the repeats are left to count
		size -= row.Values[0].Size()
	}
	d.budget.KeepReply(max(0, size))
	writeValue(out, expr.List(all))
	return nil
}
