package request

import (
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// tagValues is the job of FT.TAGVALS.
type tagValues struct {
	field  string
	budget *pipeline.Budget
	tags   []string
}

func (v *tagValues) gather(ctx *call.Context, t Target, _ bool) (err error) {
	v.tags, err = t.Index.TagValues(ctx, v.field)
	return err
}

func (v *tagValues) appendPartial(dst []byte) []byte { return appendList(dst, v.tags) }

func (v *tagValues) readPartial(r *wire.Reader) error {
	tags, err := readList[string](r, v.budget)
	v.tags = append(v.tags, tags...)
	return err
}

func (v *tagValues) answer(out reply.Sink) error {
	size := 0
	for _, tag := range v.tags {
		size += len(tag)
	}
	v.budget.SpendSorting(len(v.tags), size)
	v.budget.KeepReply(size)
	slices.Sort(v.tags)
	tags := slices.Compact(v.tags)
	out.Set(len(tags))
	for _, tag := range tags {
		out.Text(tag)
	}
	return nil
}

func appendList[T string | []byte](dst []byte, list []T) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, s := range list {
		dst = wire.AppendBytes(dst, s)
	}
	return dst
}

// readList reads what appendList wrote. The caller checks whether r has failed.
func readList[T string | []byte](r *wire.Reader, b *pipeline.Budget) (list []T, err error) {
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		s := r.Bytes()
		if err := b.Reserve(expr.ValueSize + len(s)); err != nil {
			return nil, err
		}
		list = append(list, T(s))
	}
	return list, nil
}
