package index

import (
	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// Stats are the figures of FT.INFO.
type Stats struct {
	Documents int64 // excludes hidden and expired documents
	Terms     int64 // the number of distinct words and stems, summed over the TEXT fields
	Records   int64 // pairs of a document and a term of any kind
	Positions int64 // words in TEXT fields, including repeats
	IDs       int64 // one more than the highest id in use

	InvertedBytes, VectorBytes, DocumentBytes int64 // the components of Index.Bytes

	Failures                int64  // keys that cannot be indexed in their current state, excluding hidden keys
	LastError, LastErrorKey string // the latest failure; empty if there was none
}

// Stats returns the figures of the index. ctx.DB must be its database.
func (x *Index) Stats(ctx *call.Context) Stats {
	ctx.Spend(int64(len(x.columns)))
	s := x.sizes()
	v := x.view(ctx)
	s.Documents = int64(x.Len()) - int64(v.expired.GetCardinality())
	s.Failures = int64(x.failures.byKey.Len())
	s.LastError = x.failures.lastReason
	s.LastErrorKey = x.failures.lastKey
	s.Positions = x.documents.words
	all := v.all(nil)
	if !all.IsEmpty() {
		s.IDs = int64(all.Maximum()) + 1
	}
	if v.hidden == nil {
		return s
	}
	s.Documents = int64(v.visible(all).GetCardinality())
	ordered.ScanMap(x.failures.byKey, func(key string, _ failure) bool {
		ctx.Spend(workFind(key))
		if v.hidden.Has(int(command.Slot([]byte(key)))) {
			s.Failures--
		}
		return true
	})
	return s
}

// FieldStats are the figures of FT.INFO about one field.
type FieldStats struct {
	Bytes                   int64  // of the column
	Failures                int64  // keys that cannot be indexed because of this field, excluding hidden keys
	LastError, LastErrorKey string // one of these failures: the latest of the index if possible, or else that of the greatest key
}

// FieldStats returns the figures of each field. ctx.DB must be the database of the index.
func (x *Index) FieldStats(ctx *call.Context) []FieldStats {
	ctx.Spend(call.WorkCopy * int64(len(x.columns)))
	fields := make([]FieldStats, len(x.columns))
	for i, c := range x.columns {
		fields[i].Bytes = c.terms.Size().Bytes
		if c.vectors != nil {
			fields[i].Bytes += c.vectors.Bytes()
		}
	}
	hidden := ctx.DB.HiddenSlots()
	ordered.ScanMap(x.failures.byKey, func(key string, f failure) bool {
		ctx.Spend(workFind(key))
		if f.field == 0 || (hidden != nil && hidden.Has(int(command.Slot([]byte(key))))) {
			return true
		}
		s := &fields[f.field-1]
		if s.Failures == 0 || s.LastErrorKey != x.failures.lastKey {
			s.LastError = f.reason
			s.LastErrorKey = key
		}
		s.Failures++
		return true
	})
	return fields
}

// Bytes estimates the memory of the index from its content. The time that it takes depends only on the number of fields.
func (x *Index) Bytes() int64 {
	s := x.sizes()
	return s.InvertedBytes + s.VectorBytes + s.DocumentBytes
}

// The bytes of an empty index, and of each of its columns.
const perIndex, perColumn = 1024, 512

// EmptyBytes estimates the memory of an index without documents.
func EmptyBytes(def *schema.Definition) int64 { return perIndex + perColumn*int64(len(def.Fields)) }

// sizes returns those Stats that are sums over the parts of the index.
func (x *Index) sizes() Stats {
	d := &x.documents
	s := Stats{DocumentBytes: perIndex + d.bytes + d.all.Size().Bytes + d.deadlines.Size().Bytes + x.failures.bytes}
	for i, c := range x.columns {
		size := c.terms.Size()
		s.Records += size.Postings
		s.InvertedBytes += perColumn + size.Bytes + c.missing.Size().Bytes
		switch x.def.Fields[i].Kind {
		case schema.Text:
			s.Terms += size.Terms
		case schema.Vector:
			s.VectorBytes += c.vectors.Bytes()
		}
	}
	return s
}

// TagValues returns the distinct tags that visible documents have in a field, in order. An error's text is the complete reply to
// the client.
func (x *Index) TagValues(ctx *call.Context, field string) ([]string, error) {
	f, ok := x.def.Field(field)
	if !ok {
		return nil, errNoField
	}
	if f.Kind != schema.Tag {
		return nil, errNotTagField
	}
	v := x.view(ctx)
	var tags []string
	for b := range x.columns[f.Position].terms.From("") {
		ctx.Spend(workFind(b.Term))
		if len(tags) > 0 && tags[len(tags)-1] == b.Term {
			continue
		}
		if !v.complete() {
			docs := roaring.New()
			b.AddTo(docs, ctx)
			if v.visible(v.unexpired(docs, f)).IsEmpty() {
				continue
			}
		}
		tags = append(tags, b.Term)
	}
	return tags, nil
}
