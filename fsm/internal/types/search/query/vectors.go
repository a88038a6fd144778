package query

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// knn reads "[KNN k @field $vector options]" with its attributes.
func (p *parser) knn() *Similarity {
	p.expect('[')
	p.require(p.token.is("KNN"))
	k := p.size()
	s := p.similarity(p.expect(modifier))
	if p.err != nil {
		return nil
	}
	s.K = k
	s.knn = true
	for p.token.kind == word {
		t := p.expect(word)
		if t.is("AS") {
			p.yieldDistance(s, p.term())
		} else {
			p.setVectorOption(s, t.text, p.term())
		}
	}
	p.expect(']')
	if p.accept(arrow) {
		p.attributes(func(name, value string) { p.setVectorOption(s, name, value) })
	}
	if s.Distance < 0 {
		p.yieldDistance(s, "__"+s.Field.Name+"_score")
	}
	return s
}

// vectorRange reads "VECTOR_RANGE radius $vector".
func (p *parser) vectorRange(name token) *Node {
	p.advance()
	radius := p.number()
	if radius < 0 {
		p.fail(errVector.With(errNegativeRadius.With(radius)))
	}
	s := p.similarity(name)
	n := fieldNode(Vectors, s.Field)
	n.Similarity = s
	s.Radius = radius
	return n
}

// similarity reads the parameter that holds the query vector, and returns a search for that vector in the named field.
func (p *parser) similarity(name token) *Similarity {
	t := p.expect(parameter)
	s := &Similarity{Field: p.field(name, schema.Vector), Distance: -1, parameter: t.text}
	blob := p.parameter(t)
	if p.err != nil {
		return s
	}
	if size := s.Field.Vector.BlobSize(); len(blob) != size {
		p.fail(errVector.With(errBlobSize.With(len(blob), size)))
	}
	var err error
	s.Query.Vector, err = s.Field.Vector.FromBlob(blob)
	if err != nil {
		p.fail(errVector.With(err))
	}
	return s
}

// setVectorOption applies an option to s. BATCH_SIZE, SEARCH_BUFFER_CAPACITY, SHARD_K_RATIO and USE_SEARCH_HISTORY tune Redis' internals,
// so they are validated but have no effect.
func (p *parser) setVectorOption(s *Similarity, name, value string) {
	x, ok := p.parseNumber(value)
	ok = ok && x > 0 && !math.IsInf(x, 0)
	algorithm := s.Field.Vector.Algorithm
	graph := algorithm != vector.Flat
	vamana := algorithm == vector.Vamana
	_, _, efRuntime := algorithm.OptionNames()
	name = text.Keyword(name)
	switch {
	case name == "YIELD_DISTANCE_AS":
		p.yieldDistance(s, value)
		return
	case name == efRuntime && graph && (s.knn || vamana):
		s.Query.EF = int(min(x, math.MaxInt32))
		ok = ok && x == math.Trunc(x)
	case name == "EPSILON" && graph && !s.knn:
		s.Query.Epsilon = x
	case name == "HYBRID_POLICY" && s.knn:
		s.Query.Exact = text.Keyword(value) == "ADHOC_BF"
		ok = s.Query.Exact || text.Keyword(value) == "BATCHES"
	case name == "BATCH_SIZE" && s.knn, name == "SEARCH_BUFFER_CAPACITY" && vamana:
		ok = ok && x == math.Trunc(x)
	case name == "SHARD_K_RATIO" && s.knn:
		ok = ok && x <= 1
	case name == "USE_SEARCH_HISTORY" && vamana:
		ok = slices.Contains([]string{"ON", "OFF", "AUTO"}, text.Keyword(value))
	default:
		p.fail(errVectorOption)
	}
	if !ok {
		p.fail(errVectorValue)
	}
}

// yieldDistance makes the query yield the distances that s computes, under the given name.
func (p *parser) yieldDistance(s *Similarity, name string) {
	q := p.query
	_, isField := q.def.Field(name)
	switch {
	case s.Distance >= 0:
		p.fail(errDistanceTwice.With(q.distances[s.Distance], name))
	case isField:
		p.fail(errDistanceInSchema.With(name))
	case slices.Contains(q.distances, name):
		p.fail(errDistanceRepeated.With(name))
	case len(q.distances) == MaxDistances:
		p.fail(errLimit.With(MaxDistances, "named distances"))
	default:
		s.Distance = len(q.distances)
		q.distances = append(q.distances, name)
	}
}
