package index

import (
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// fieldKinds says which kinds of values an index can take.
type fieldKinds struct {
	termsPerWord int64 // terms for each word of a string; 0 if no field takes strings
	numeric      bool
	vectorBytes  map[int]int // the size of the largest vector, by dimension
}

func kindsOf(def *schema.Definition, m module.Meter) fieldKinds {
	m.Spend(int64(len(def.Fields)))
	k := fieldKinds{vectorBytes: map[int]int{}}
	for i := range def.Fields {
		switch f := &def.Fields[i]; {
		case f.Kind == schema.Vector:
			k.vectorBytes[f.Vector.Dim] = max(k.vectorBytes[f.Vector.Dim], f.Vector.BlobSize())
		case f.Kind == schema.Numeric:
			k.numeric = true
		case f.Kind == schema.Text:
			k.termsPerWord = max(k.termsPerWord, termsPerWord(f))
		default:
			k.termsPerWord = max(k.termsPerWord, 1)
		}
	}
	return k
}

// EstimateJSON is like EstimateFields, but for arguments that contain one JSON document, or parts of it. It is not known yet where in the
// document the values will end up, so a value counts if the index has any field of the value's type. An array of numbers counts as a
// vector if its length is the dimension of a VECTOR field.
func (x *Index) EstimateJSON(args [][]byte, m module.Meter) int64 {
	kinds := kindsOf(x.def, m)
	terms, bytes := int64(1), int64(0) // the record itself takes about as much as a term
	for _, arg := range args {
		arg = arg[:min(len(arg), 4*MaxBytes)] // the text of a vector is longer than the vector
		m.Spend(workWord + int64(len(arg)))
		moreTerms, moreBytes := kinds.measure(x.def, arg, m)
		terms += moreTerms
		bytes += moreBytes
	}
	return estimate(terms, bytes)
}

// measure counts the terms and the indexed bytes in JSON text, which may be invalid. It only scans the tokens, because parsing the text
// would use the very memory that is being estimated.
func (k fieldKinds) measure(def *schema.Definition, json []byte, m module.Meter) (terms, bytes int64) {
	words := newSketch(len(json))
	var numbers int // numbers outside vectors
	var inArray int // numbers since the last bracket
	for len(json) > 0 {
		n := tokenLen(json)
		switch c := json[0]; {
		case c == '"' && k.termsPerWord > 0:
			words.addWords(def, json[:min(n, MaxBytes)], m)
			bytes += int64(n)
		case beginsNumber(c):
			numbers++
			inArray++
		case c == ']' && k.vectorBytes[inArray] > 0:
			terms++ // the vector's node in the graph counts as one term
			bytes += int64(k.vectorBytes[inArray])
			numbers -= inArray
			inArray = 0
		case c == '[', c == ']':
			inArray = 0
		}
		json = json[n:]
	}
	if k.numeric {
		terms += int64(numbers)
	}
	return terms + k.termsPerWord*words.count, bytes
}

// tokenLen returns the length of the string or number at the start of json, and otherwise 1.
func tokenLen(json []byte) int {
	n := 1
	switch {
	case json[0] == '"':
		for ; n < len(json) && json[n] != '"'; n++ {
			if json[n] == '\\' {
				n++
			}
		}
		return min(n+1, len(json))
	case beginsNumber(json[0]):
		for n < len(json) && continuesNumber(json[n]) {
			n++
		}
	}
	return n
}

func beginsNumber(c byte) bool { return c == '-' || ('0' <= c && c <= '9') }

func continuesNumber(c byte) bool {
	return beginsNumber(c) || c == '.' || c == '+' || c == 'e' || c == 'E'
}
