package request

import (
	"cmp"
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// fieldFigures are the figures of FT.INFO for each field, by position.
type fieldFigures []index.FieldStats

func (all fieldFigures) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(all)))
	for _, f := range all {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(f.Bytes)), uint64(f.Failures))
		dst = wire.AppendBytes(wire.AppendBytes(dst, f.LastError), f.LastErrorKey)
	}
	return dst
}

// add adds the figures of another group, which append has encoded.
func (all *fieldFigures) add(r *wire.Reader) error {
	count := r.Uvarint()
	if count > schema.MaxFields {
		return pipeline.ErrDamaged
	}
	for i := range int(count) {
		if i == len(*all) {
			*all = append(*all, index.FieldStats{})
		}
		f := &(*all)[i]
		bytes, failures := r.Uvarint(), r.Uvarint()
		if bytes > uint64(math.MaxInt64-f.Bytes) || failures > uint64(math.MaxInt64-f.Failures) {
			return pipeline.ErrDamaged
		}
		f.Bytes += int64(bytes)
		f.Failures += int64(failures)
		problem, key := string(r.Bytes()), string(r.Bytes())
		if problem != "" && key >= f.LastErrorKey {
			f.LastError = problem
			f.LastErrorKey = key
		}
	}
	return nil
}

// bytesOf returns the memory of the fields of one kind.
func (all fieldFigures) bytesOf(def *schema.Definition, kind schema.Kind) (bytes float64) {
	for i := range def.Fields {
		if def.Fields[i].Kind == kind {
			bytes += float64(all[i].Bytes)
		}
	}
	return bytes
}

func (all fieldFigures) write(out reply.Sink, def *schema.Definition) {
	out.Array(len(def.Fields))
	for i := range def.Fields {
		f, figures := &def.Fields[i], all[i]
		var r report
		r.word("identifier", f.Identifier)
		r.word("attribute", f.Name)
		r.add("Index Errors", errorReport(figures.Failures, figures.LastError, figures.LastErrorKey).write)
		if f.Kind == schema.Vector {
			r.integer("memory", figures.Bytes)
			r.integer("marked_deleted", 0) // a deleted vector leaves the graph at once
		}
		r.write(out)
	}
}

func errorReport(failures int64, lastError, lastKey string) *report {
	var r report
	r.integer("indexing failures", failures)
	r.word("last indexing error", cmp.Or(lastError, "N/A"))
	r.add("last indexing error key", func(out reply.Sink) { out.Text(cmp.Or(lastKey, "N/A")) })
	return &r
}
