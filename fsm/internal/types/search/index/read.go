package index

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// The limits of a document, summed over all fields of one index. They bound the running time of Update, which cannot be interrupted. They
// must never be lowered: Load checks them too, and would reject existing snapshots.
const (
	MaxBytes    = 8 << 20 // total size of the values that the index reads
	MaxTerms    = 1 << 18 // distinct words and stems of each field, and all tags, numbers and points
	MaxVectors  = vector.MaxPerDocument
	MaxPathWork = 1 << 24 // work for finding and decoding the values; FILTER has a separate quota of this size
)

type quotas struct{ bytes, terms, keptTerms, vectors, paths quota.Quota }

// A reader reads one key. Whether it fails depends only on the key's content, not on what it can reuse from an old record.
type reader struct {
	def      *schema.Definition
	hash     value.Hash    // unless def.OnJSON
	root     document.Node // if def.OnJSON
	deadline int64
	slot     uint16
	quota    quotas
	basic    bool // the feature level is below call.LevelProduction
	field    int  // the position of the field that is being read plus 1, or 0

	vocabulary *vocabulary // nil until a text is read, unless readers share one

	maxKept   int64 // how many distinct terms fit in memory; at most MaxTerms
	checkOnly bool  // terms are counted but not kept, so the record is unusable

	work    int64
	vectors map[int][]vector.Vector // by field; set when a record is complete
}

// newReader returns a reader for a key. ok is false unless the key exists, and has the type that the index covers.
func newReader(def *schema.Definition, db *keyspace.Database, key []byte) (r *reader, ok bool) {
	ref, found := db.Find(key)
	r = &reader{def: def, deadline: ref.Deadline(), slot: command.Slot(key), maxKept: MaxTerms}
	switch {
	case found && def.OnJSON:
		doc, ok := db.ModuleAt(ref).(*document.Document)
		if ok {
			r.root = doc.Root()
		}
		return r, ok
	case found && ref.Type() == keyspace.TypeHash:
		r.hash = db.HashAt(ref)
		if at := r.hash.NextDeadline(0); at != 0 && (r.deadline == 0 || at < r.deadline) {
			r.deadline = at
		}
		return r, true
	}
	return r, false
}

// failureOf returns the failure for an error of r, which may be nil.
func (r *reader) failureOf(err error) failure {
	switch {
	case err == nil:
		return failure{}
	case r.basic:
		return failure{reason: err.Error()}
	}
	return failure{reason: err.Error(), field: r.field}
}

// limited resets the quotas and calls read. If read exceeds a quota or calls quota.Fail, limited returns the reason.
func (r *reader) limited(read func()) error {
	r.quota = quotas{
		bytes:     quota.Quota{Limit: MaxBytes, Exceeded: errMaxBytes},
		terms:     quota.Quota{Limit: MaxTerms, Exceeded: errMaxTerms},
		keptTerms: quota.Quota{Limit: r.maxKept, Exceeded: errMaxTerms},
		vectors:   quota.Quota{Limit: MaxVectors, Exceeded: errMaxVectors},
		paths:     quota.Quota{Limit: MaxPathWork, Exceeded: errMaxPathWork},
	}
	r.field = 0
	err := quota.Run(read)
	r.work += r.quota.paths.Used + r.quota.bytes.Used/call.DigitsPerUnit
	return err
}

// passesFilter reports whether the key satisfies the FILTER of the index.
func (r *reader) passesFilter(key string) (passes bool, err error) {
	condition := r.def.Condition
	if condition == nil {
		return true, nil
	}
	err = r.limited(func() {
		values := make([]expr.Value, len(condition.Properties()))
		for i, name := range condition.Properties() {
			r.quota.paths.Spend(int64(len(r.def.Fields) / 4))
			f, isField := r.def.Field(name)
			switch {
			case name == "__key":
				values[i] = expr.String(key)
			case isField:
				values[i] = r.property(f.Source, f.Kind == schema.Numeric)
			case !r.def.OnJSON:
				values[i] = r.property(schema.Source{Identifier: name}, false)
			}
		}
		passes = condition.Matches(values, r.def.StrictNaN, &r.quota.paths)
	})
	return passes, err
}

// record reads the first fieldCount fields of the definition into a new record. old is the key's previous record, or nil.
func (r *reader) record(key string, fieldCount int, old *record) (complete *record, err error) {
	if old != nil {
		key = old.key // share the string that documents.ids already holds
	}
	err = r.limited(func() {
		rec := &record{key: key, cells: make([]cell, fieldCount), deadline: r.deadline, slot: r.slot}
		r.readProperties(rec)
		if old != nil && old.language != rec.language {
			old = nil // the old record's stems are for another language, and cannot be reused
		}
		vectors := map[int][]vector.Vector{}
		for i := range rec.cells {
			f := &r.def.Fields[i]
			r.field = i + 1
			v := r.values(f)
			rec.cells[i] = r.cell(f, v, rec.language, old.cell(i))
			rec.length += int64(rec.cells[i].words) * wordWeight(f)
			if v.vectors != nil {
				vectors[i] = v.vectors
			}
		}
		complete = rec
		r.vectors = vectors
	})
	return complete, err
}

// readUncached completes a record from a cache: it reads the shapes, and sets r.vectors.
func (r *reader) readUncached(rec *record) error {
	return r.limited(func() {
		for i := range rec.cells {
			switch f := &r.def.Fields[i]; {
			case rec.cells[i].state != present:
			case f.Kind == schema.Shape && !f.NoIndex:
				rec.cells[i].shape = r.shapeCell(f, r.values(f).strings).shape
			case f.Kind == schema.Vector:
				if r.vectors == nil {
					r.vectors = map[int][]vector.Vector{}
				}
				r.vectors[i] = r.values(f).vectors
			}
		}
	})
}

// readProperties sets the language, score and payload of a record. As in Redis, an invalid value is replaced with the default. But a
// language that Redis knows and the feature level lacks makes the key fail.
func (r *reader) readProperties(rec *record) {
	rec.language = r.def.Language
	rec.score = float32(r.def.Score)
	rec.payload = r.property(r.def.PayloadField, false).Text()
	if name := r.property(r.def.LanguageField, false).Text(); name != "" {
		if r.basic && text.IsUnsupportedLanguage(name) {
			quota.Fail(errLanguage.With(name))
		}
		if l, ok := text.ParseLanguage(name); ok {
			rec.language = l
		}
	}
	if v := r.property(r.def.ScoreField, true); v.Kind() == expr.KindNumber {
		if x, _ := v.Float(); math.Abs(x) <= math.MaxFloat32 {
			rec.score = float32(x)
		}
	}
}
