// Package query parses the query language of FT.SEARCH and FT.AGGREGATE:
//
//	(@title:(red shoe*) -@brand:{acme} @price:[10 (50])=>[KNN 5 @picture $blob]
//
// [Parse] returns a tree of nodes, which package index evaluates. The tree is self-contained: fields are resolved, parameters are filled
// in, stop words are removed, terms have the form in which they are indexed, and each word has become the union of itself and its
// expansions, such as its stem (expansion.go).
//
// The dialects differ in precedence (parser.go), and dialect 1 lacks parameters, vectors and a few operators.
package query

import (
	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// The limits of a query.
const (
	MaxDepth     = 128     // nesting of parentheses and operators
	MaxTokens    = 1 << 17 // words and operators
	MaxBytes     = 4 << 20 // size of the text, counting each use of a parameter or a field name
	MaxDistances = 64      // named distances
)

// Options are the arguments of a command that affect the meaning of its query. The zero value has the defaults.
type Options struct {
	Dialect     int               // 0 means 1; dialects above 2 have the syntax of 2
	Params      map[string][]byte // PARAMS
	Verbatim    bool              // words match only themselves
	Expander    Expander          // what else a word matches
	NoStopWords bool              // stop words stay in the query
	Language    string            // empty for the language of the index
	Slop        *int              // SLOP; nil or negative for no limit
	InOrder     bool              // INORDER
	InFields    []string          // the TEXT fields to search; empty for all
	Filters     [][][]byte        // the three arguments of each FILTER
	GeoFilters  [][][]byte        // the five arguments of each GEOFILTER

	// Basic leaves out what feature level 12 has added or corrected.
	Basic bool
	// Variants adds what feature level 13 finds: phrases across line breaks, both forms of a final sigma, synonyms of several words, and
	// tags as they are written.
	Variants bool
	// CheckFields makes an unknown field, or one of the wrong kind, an error in dialect 1 and in InFields too. It needs feature level 13.
	CheckFields bool
	Patterns    PatternLimits
}

// PatternLimits limit the patterns of a query. The zero value limits nothing.
type PatternLimits struct {
	MinAffix int64 // a prefix, suffix or infix with fewer bytes matches nothing
	MaxTerms int64 // a pattern stands for at most this many terms of a field
}

// A Query is a parsed query. It is immutable, and belongs to the definition with which it was parsed.
type Query struct {
	Root    *Node       // chooses the documents
	Nearest *Similarity // the KNN clause, which keeps the nearest of those documents; may be nil

	def       *schema.Definition
	language  text.Language
	distances []string
}

// Distances returns the names of the distances that the query yields for each hit.
func (q *Query) Distances() []string { return q.distances }

// Tokenizer returns the rules by which the index splits texts.
func (q *Query) Tokenizer() text.Tokenizer {
	if q.language == text.Chinese { // its punctuation always separates words
		return text.UnicodeTokenizer
	}
	return q.def.Tokenizer
}

// KNN returns the K of the KNN clause and the position of its distance in Distances, if there is such a clause.
func (q *Query) KNN() (k, distance int, ok bool) {
	if q.Nearest == nil {
		return 0, 0, false
	}
	return q.Nearest.K, q.Nearest.Distance, true
}

// An Op says which documents a Node matches.
type Op uint8

// Each comment says which documents such a node matches.
const (
	Nothing  Op = iota // no document
	All                // every document
	And                // those that all Children match, within the Proximity
	Or                 // those that one of the Children matches
	Not                // those that the only child does not match
	Optional           // every document; those that the only child matches score higher
	Words              // those with one of the Terms or Patterns in one of the TEXT Fields
	Tags               // the same for a TAG field
	Numbers            // those with a number in the Range
	Places             // those with a point in the Circle
	Vectors            // those with a vector within the radius of the Similarity
	Missing            // those without the field
	Shapes             // those with a shape that has the Relation to the Shape
)

// A Node is a node of a query tree. Its Op says which of the other fields it uses.
type Node struct {
	Op        Op
	Weight    float64 // a factor of the score
	Children  []*Node
	Proximity Proximity
	Phrase    *Phrase // if it is set, the node also matches the documents that have this phrase once their line breaks are removed

	Fields     []*schema.Field // in the order of the definition; exactly one, except for Words
	Terms      []string
	Patterns   []text.Pattern
	MaxTerms   int64 // see PatternLimits
	Expanded   bool  // the terms are not a word of the query, but stand for it
	Range      Range
	Circle     *geo.Shape
	Similarity *Similarity
	Shape      *shape.Shape
	Relation   shape.Relation

	sound    bool // the term is the sound of a word of the query
	synonyms bool // the terms are the synonyms in group
	group    string
	wkt      string // the text of Shape
}

// A Phrase is a sequence of terms in one of the TEXT Fields.
type Phrase struct {
	Terms  []string // without stop words
	Fields []*schema.Field
}

// AnySlop is the value of Slop that means no limit.
const AnySlop = -1

// Proximity restricts the positions of the words of an intersection.
type Proximity struct {
	Slop    int // how many other words may appear between them, in total
	InOrder bool
	Phrase  bool // the words were in quotes
}

// Restricts reports whether positions matter.
func (p Proximity) Restricts() bool { return p.Slop != AnySlop || p.InOrder }

// A Range is an interval of numbers.
type Range struct{ Min, Max Bound }

// A Bound is an end of a Range.
type Bound struct {
	Value     float64
	Exclusive bool
}

// Contains reports whether x is in the range.
func (r Range) Contains(x float64) bool {
	aboveMin := x > r.Min.Value || (x == r.Min.Value && !r.Min.Exclusive)
	belowMax := x < r.Max.Value || (x == r.Max.Value && !r.Max.Exclusive)
	return aboveMin && belowMax
}

// A Similarity is a search for vectors: KNN or VECTOR_RANGE.
type Similarity struct {
	Field    *schema.Field
	Query    vector.Query // Filter and Compare are left for package index to set
	K        int          // for KNN
	Radius   float64      // for VECTOR_RANGE
	Distance int          // the position in Query.Distances, or -1 if the distance has no name

	parameter string // the name of the parameter that holds the vector
	knn       bool
}
