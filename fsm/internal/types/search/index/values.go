package index

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// values is the content of a field in one document, whether that is a hash or JSON. In a hash, a field has at most one value.
type values struct {
	found   bool
	strings []string // for TEXT, TAG, GEO and GEOSHAPE
	numbers []float64
	vectors []vector.Vector
}

func (r *reader) values(f *schema.Field) (v values) {
	if r.def.OnJSON {
		f.Path.Select(r.root, &r.quota.paths, func(n document.Node) {
			v.found = true
			r.addSelected(&v, f, n)
		})
		return v
	}
	var b []byte
	b, v.found = r.hashField(f.Identifier)
	if !v.found {
		return v
	}
	switch f.Kind {
	case schema.Numeric:
		x, ok := parseNumber(string(b), &r.quota.paths)
		if !ok {
			quota.Fail(errNumber.With(b))
		}
		v.numbers = []float64{x}
	case schema.Vector:
		vec, err := f.Vector.FromBlob(b)
		if err != nil {
			quota.Fail(errBlobSize.With(len(b), f.Vector.BlobSize()))
		}
		v.vectors = []vector.Vector{vec}
	default:
		v.strings = []string{string(b)}
	}
	return v
}

// parseNumber parses s, and counts the work of doing so. A number such as 5e-324 takes a thousand times more work than usual.
func parseNumber(s string, m module.Meter) (float64, bool) {
	m.Spend(expr.String(s).WorkFloat())
	return text.ParseNumber(s)
}

func (r *reader) hashField(name string) ([]byte, bool) {
	r.work += call.WorkFind + int64((len(name)+len(r.hash.Small()))/call.BytesPerUnit)
	v, ok := r.hash.Get([]byte(name))
	if !ok {
		return nil, false
	}
	r.quota.bytes.Spend(int64(v.Len()))
	return v.Bytes(nil), true
}

// addSelected adds a value that a path has selected. An array stands for its elements, unless it is a vector.
func (r *reader) addSelected(v *values, f *schema.Field, n document.Node) {
	if n.Kind() != document.Array || (f.Kind == schema.Vector && !beginsWithArray(n)) {
		r.addValue(v, f, n)
		return
	}
	for element := range n.Elements() {
		r.addValue(v, f, element)
	}
}

func beginsWithArray(array document.Node) bool {
	for first := range array.Elements() {
		return first.Kind() == document.Array
	}
	return false
}

var jsonKinds = [...]string{document.Bool: "Boolean", document.Int: "Numeric", document.Float: "Numeric", document.String: "String",
	document.Array: "Array", document.Object: "Object"}

func (r *reader) addValue(v *values, f *schema.Field, n document.Node) {
	r.quota.paths.Spend(call.WorkCopy)
	kind := n.Kind()
	switch {
	case kind == document.Null:
	case kind == document.String && f.Kind != schema.Numeric && f.Kind != schema.Vector:
		r.quota.bytes.Spend(int64(n.Len()))
		v.strings = append(v.strings, string(n.Text()))
	case kind == document.Bool && f.Kind == schema.Tag:
		v.strings = append(v.strings, strconv.FormatBool(n.Bool()))
	case n.IsNumber() && f.Kind == schema.Numeric:
		r.quota.paths.Spend(n.WorkDecoding())
		v.numbers = append(v.numbers, n.Float())
	case kind == document.Array && f.Kind == schema.Vector:
		v.vectors = append(v.vectors, r.jsonVector(f.Vector, n))
	default:
		quota.Fail(errJSONType.With(jsonKinds[kind], f.Kind, f.Name))
	}
}

func (r *reader) jsonVector(o vector.Options, array document.Node) vector.Vector {
	if array.Len() != o.Dim {
		quota.Fail(errVectorLength.With(o.Dim, array.Len()))
	}
	r.quota.vectors.Spend(1)
	r.quota.bytes.Spend(int64(o.BlobSize()))
	r.quota.paths.Spend(array.WorkDecoding())
	numbers := make([]float64, 0, o.Dim)
	for n := range array.Elements() {
		if !n.IsNumber() {
			quota.Fail(errVectorNumber.With(len(numbers)))
		}
		numbers = append(numbers, n.Float())
	}
	v, err := o.FromNumbers(numbers)
	if err != nil {
		quota.Fail(err)
	}
	return v
}

// property returns the first value that the key has at source s, or a missing value. If numeric is true, a string that can be parsed as a
// number is converted.
func (r *reader) property(s schema.Source, numeric bool) (v expr.Value) {
	if s.Identifier == "" {
		return v
	}
	if r.def.OnJSON {
		s.Path.Locate(r.root, &r.quota.paths, func(_ document.Location, n document.Node) bool {
			v = r.jsonProperty(n)
			return false
		})
	} else if b, ok := r.hashField(s.Identifier); ok {
		v = expr.String(string(b))
	}
	if numeric && v.Kind() == expr.KindString {
		if x, ok := parseNumber(v.Text(), &r.quota.paths); ok {
			return expr.Number(x)
		}
	}
	return v
}

func (r *reader) jsonProperty(n document.Node) expr.Value {
	r.quota.bytes.Spend(int64(n.Size()))
	r.quota.paths.Spend(n.Work())
	switch n.Kind() {
	case document.Null:
		return expr.Null()
	case document.Bool:
		return expr.Bool(n.Bool())
	case document.Int, document.Float:
		r.quota.paths.Spend(n.WorkDecoding())
		return expr.Number(n.Float())
	case document.String:
		return expr.String(string(n.Text()))
	}
	return expr.String(string(n.AppendJSON(nil)))
}
