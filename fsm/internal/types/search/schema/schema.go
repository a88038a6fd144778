// Package schema holds the definition of a search index: which keys it covers, and which of their fields it indexes, and how.
//
// [Create] reads the arguments of FT.CREATE, and [Definition.Args] writes them again with all defaults spelled out. Snapshots store
// that form, so [Parse] must accept it forever. A Definition never changes; FT.ALTER makes a new one with more fields.
package schema

import (
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// The limits of a definition.
const (
	MaxFields     = 1024
	MaxTextFields = 128
	MaxPrefixes   = 1024
	MaxStopWords  = 1024
	MaxArgument   = 4096    // maximum size in bytes of a name, a prefix, a path or a filter
	MaxWork       = 1 << 22 // maximum units of work for parsing all paths and the filter
)

// A Definition describes an index. It is immutable.
type Definition struct {
	Name      string
	OnJSON    bool       // the index covers JSON documents instead of hashes
	Prefixes  []string   // prefixes of the covered keys; at least one, which may be empty
	Filter    string     // an expression that a document must satisfy; empty for none
	Condition *expr.Expr // the parsed Filter, or nil
	StrictNaN bool       // in Filter, NaN equals no number. It is stored, because a rebuilt index must have the same documents
	Fields    []Field

	Language text.Language // for a document that has no LanguageField
	Score    float64       // for a document that has no ScoreField
	// These say where a document stores its own language, score and payload. The Identifier is empty if the option was not given.
	LanguageField, ScoreField, PayloadField Source

	StopWords       text.StopWords
	CustomStopWords bool // STOPWORDS was given

	Flags
	Analysis

	// MaxIdle is the number of seconds without a use after which the index and its keys are deleted. It is 0 unless the index is TEMPORARY.
	MaxIdle int
	// Synonyms are added to the words of queries, so they do not affect the contents of the index. They are not among the Args.
	Synonyms lexicon.Synonyms

	compileWork int64 // units of work spent on parsing the paths and the filter
}

// Flags are the options of an index that have no argument.
type Flags struct {
	SkipInitialScan bool // the latest FT.CREATE or FT.ALTER does not apply to a key until the key changes
	MaxTextFields   bool // has no effect: every index allows the maximum number of TEXT fields
	NoOffsets       bool // queries do not look at the positions of words
	NoHighlight     bool // HIGHLIGHT and SUMMARIZE are rejected
	NoFields        bool // queries cannot be limited to some TEXT fields
	NoFrequencies   bool // each term of a document scores as if it occurred once
}

// A Source is a place in a document.
type Source struct {
	Identifier string         // a field of a hash, or a JSON path
	Path       *jsonpath.Path // the parsed Identifier; nil for hashes
}

// A Kind is the type of a field.
type Kind uint8

// The kinds.
const (
	Text Kind = iota
	Tag
	Numeric
	Geo
	Vector
	Shape
)

var kindNames = [...]string{"TEXT", "TAG", "NUMERIC", "GEO", "VECTOR", "GEOSHAPE"}

// String returns the name that the kind has in FT.CREATE.
func (k Kind) String() string { return kindNames[k] }

// A Field is an indexed part of the documents.
type Field struct {
	Source
	Name     string // the name that queries use
	Position int    // index in Definition.Fields
	Kind     Kind

	Weight      float64        // for TEXT
	Phonetic    string         // for TEXT: the matcher, such as dm:en; empty if words do not match by their sound
	System      shape.System   // for GEOSHAPE
	Separator   byte           // for TAG; 0 if a string is a single tag
	Vector      vector.Options // for VECTOR
	Compression Compression    // for VECTOR

	FieldFlags
}

// FieldFlags are the options of a field that have no argument.
type FieldFlags struct {
	Sortable       bool // the index stores the value for sorting
	Unnormalized   bool // UNF: the stored value is not converted to lower case
	NoIndex        bool // no query matches the field
	IndexMissing   bool // a query can use ismissing to find the documents that lack the field
	IndexEmpty     bool // for TEXT and TAG: the empty string can be found
	WithSuffixTrie bool // for TEXT and TAG; has no effect on results
	NoStem         bool // for TEXT
	CaseSensitive  bool // for TAG
}

// Covers reports whether a key begins with one of d.Prefixes.
func (d *Definition) Covers(key []byte) bool {
	for _, p := range d.Prefixes {
		if len(key) >= len(p) && string(key[:len(p)]) == p {
			return true
		}
	}
	return false
}

// Bytes estimates the memory of the definition. It is the same on all nodes.
func (d *Definition) Bytes() int64 {
	const perDefinition, perField, perString = 512, 256, 16
	const perUnit = 8 // compiled paths and expressions are roughly proportional to the work of compiling them
	n := perDefinition + len(d.Name) + len(d.Filter)
	for _, prefix := range d.Prefixes {
		n += perString + len(prefix)
	}
	for _, word := range d.StopWords {
		n += perString + len(word)
	}
	for _, p := range d.properties() {
		n += len(p.source.Identifier)
	}
	for i := range d.Fields {
		n += perField + len(d.Fields[i].Identifier) + len(d.Fields[i].Name)
	}
	return int64(n) + perUnit*d.compileWork + d.Synonyms.Bytes()
}

// WithSynonyms returns the definition with other synonyms.
func (d *Definition) WithSynonyms(synonyms lexicon.Synonyms) *Definition {
	changed := *d
	changed.Synonyms = synonyms
	return &changed
}

// Field returns the field that queries refer to by the given name.
func (d *Definition) Field(name string) (*Field, bool) {
	for i := range d.Fields {
		if d.Fields[i].Name == name {
			return &d.Fields[i], true
		}
	}
	return nil, false
}

// TextFields returns the fields of the kind Text, in order.
func (d *Definition) TextFields() []*Field {
	var fields []*Field
	for i := range d.Fields {
		if d.Fields[i].Kind == Text {
			fields = append(fields, &d.Fields[i])
		}
	}
	return fields
}

// SystemName returns the name of a GEOSHAPE field's coordinate system.
func (f *Field) SystemName() string {
	if f.System == shape.Flat {
		return "FLAT"
	}
	return "SPHERICAL"
}

// FoldTag returns a tag as the field indexes it: in lower case, unless the field is CASESENSITIVE.
func (f *Field) FoldTag(tag string) string {
	if f.CaseSensitive {
		return tag
	}
	return text.Lower(tag)
}

// A flag connects an option that has no argument with the variable that it sets.
type flag struct {
	name string
	set  *bool
}

func (f *Flags) flags() []flag {
	return []flag{{"MAXTEXTFIELDS", &f.MaxTextFields}, {"NOOFFSETS", &f.NoOffsets}, {"NOHL", &f.NoHighlight}, {"NOFIELDS", &f.NoFields},
		{"NOFREQS", &f.NoFrequencies}, {"SKIPINITIALSCAN", &f.SkipInitialScan}}
}

// flags returns the flags that the field's kind allows, in the order that Redis requires.
func (f *Field) flags() []flag {
	missing := flag{"INDEXMISSING", &f.IndexMissing}
	empty := flag{"INDEXEMPTY", &f.IndexEmpty}
	suffixes := flag{"WITHSUFFIXTRIE", &f.WithSuffixTrie}
	var ofKind []flag
	switch f.Kind {
	case Vector:
		return []flag{missing}
	case Text:
		ofKind = []flag{{"NOSTEM", &f.NoStem}, suffixes, empty}
	case Tag:
		ofKind = []flag{{"CASESENSITIVE", &f.CaseSensitive}, suffixes, empty}
	}
	return append(ofKind, missing, flag{"SORTABLE", &f.Sortable}, flag{"UNF", &f.Unnormalized}, flag{"NOINDEX", &f.NoIndex})
}

// A property connects an option such as SCORE_FIELD with the source that it sets.
type property struct {
	name   string
	source *Source
}

func (d *Definition) properties() []property {
	return []property{{"LANGUAGE_FIELD", &d.LanguageField}, {"SCORE_FIELD", &d.ScoreField}, {"PAYLOAD_FIELD", &d.PayloadField}}
}
