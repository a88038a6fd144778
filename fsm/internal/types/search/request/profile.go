package request

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A profile is the job of FT.PROFILE. It runs another job, and reports what each group and the client's node did for it.
type profile struct {
	inner     job
	retrieval *retrieval               // the retrieval of inner
	write     func(reply.Sink, result) // writes the reply of inner, unless that is a hybrid
	efforts   []effort                 // one for each group
	gathering int64                    // the work of gather, which efforts already includes
}

// An effort is what one group has done. It does not include the work done inside the index.
type effort struct{ work, matches, rows int64 }

func parseProfile(a *arguments) *profile {
	searches := a.accept("SEARCH")
	fuses := a.accept("HYBRID")
	if fuses && (searches || !a.settings.production()) {
		a.fail(errUnsupportedOption.With("HYBRID", "FT.PROFILE"))
	} else if !searches && !fuses && !a.accept("AGGREGATE") {
		a.fail(errExpected.With("SEARCH or AGGREGATE"))
	}
	a.accept("LIMITED") // LIMITED omits details that we never report anyway
	a.expect("QUERY")
	if searches {
		s := parseSearch(a)
		return &profile{inner: s, retrieval: &s.retrieval, write: s.write}
	}
	if fuses {
		h := parseHybrid(a)
		return &profile{inner: h, retrieval: &h.retrieval}
	}
	g := parseAggregate(a)
	if g.cursor != nil {
		a.failAs(errProfileCursor, errUnsupportedOption.With("WITHCURSOR", "FT.PROFILE"))
	}
	return &profile{inner: g, retrieval: &g.retrieval, write: g.write}
}

func (p *profile) gather(ctx *call.Context, t Target, whole bool) error {
	err := p.inner.gather(ctx, t, whole)
	r := p.retrieval
	p.gathering = r.budget.Spent()
	p.efforts = []effort{{p.gathering, int64(r.matches), int64(len(r.gathered.Rows))}}
	return err
}

func (p *profile) prepareScores(ctx *call.Context, t Target) ([]byte, error) {
	return p.retrieval.prepareScores(ctx, t)
}

func (p *profile) needsRESP3() bool { return p.retrieval.needsRESP3() }

func (p *profile) appendPartial(dst []byte) []byte {
	e := p.efforts[0]
	for _, n := range [...]int64{e.work, e.matches, e.rows} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return p.inner.appendPartial(dst)
}

func (p *profile) readPartial(r *wire.Reader) error {
	e := effort{int64(r.Uvarint()), int64(r.Uvarint()), int64(r.Uvarint())}
	if min(e.work, e.matches, e.rows) < 0 {
		return pipeline.ErrDamaged
	}
	p.efforts = append(p.efforts, e)
	return p.inner.readPartial(r)
}

func (p *profile) answer(out reply.Sink) error {
	if h, ok := p.inner.(*hybrid); ok {
		return p.answerHybrid(out, h)
	}
	r, err := p.retrieval.finish()
	if err != nil {
		return err
	}
	if out.RESP3() {
		out.Map(2)
	} else {
		out.Array(2)
	}
	p.write(label(out, "Results"), r)
	p.details().write(label(out, "Profile"))
	return nil
}

// answerHybrid writes the reply of FT.HYBRID with the profile as its last item. As in Redis, that item has no name in RESP2.
func (p *profile) answerHybrid(out reply.Sink, h *hybrid) error {
	items, err := h.report()
	if err != nil {
		return err
	}
	if out.RESP3() {
		out.Map(len(items) + 1)
	} else {
		out.Array(2*len(items) + 1)
	}
	items.writeItems(out)
	p.details().write(label(out, "Profile"))
	return nil
}

func (p *profile) details() *report {
	details := new(report)
	details.add("Shards", func(out reply.Sink) {
		out.Array(len(p.efforts))
		for _, e := range p.efforts {
			group := reportWork(e.work)
			group.integer("Matches", e.matches)
			group.integer("Rows", e.rows)
			group.write(out)
		}
	})
	details.add("Coordinator", reportWork(p.retrieval.budget.Spent()-p.gathering).write)
	return details
}

func reportWork(units int64) *report {
	r := new(report)
	r.integer("Pipeline work", units)
	return r
}
