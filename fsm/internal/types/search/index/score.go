package index

import (
	"cmp"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A Scorer is a formula for the relevance of a document. docs/reference/search-queries.md describes them.
type Scorer uint8

// The scorers of Redis. The zero value is the default.
const (
	BM25Std Scorer = iota
	BM25StdTanh
	BM25StdNorm
	BM25
	TFIDF
	TFIDFDocNorm
	DisMax
	DocScore
	Hamming
)

var scorerNames = [...]string{"BM25STD", "BM25STD.TANH", "BM25STD.NORM", "BM25", "TFIDF", "TFIDF.DOCNORM", "DISMAX", "DOCSCORE", "HAMMING"}

// ParseScorer returns the scorer with the given name, ignoring case. An error's text is the complete reply to the client.
func ParseScorer(name string) (Scorer, error) {
	if i := slices.Index(scorerNames[:], text.Keyword(name)); i >= 0 {
		return Scorer(i), nil
	}
	return 0, errScorer.With(name)
}

// String returns the name of the scorer.
func (s Scorer) String() string { return scorerNames[s] }

func (s Scorer) isStandardBM25() bool { return s <= BM25StdNorm }

// The parameters of BM25. Redis stores them in single precision, which shows in the scores.
const (
	saturation   = float64(float32(1.2)) // k1
	ceiling      = float64(float32(2.2)) // k1 + 1
	lengthEffect = 0.75                  // b
)

const defaultTanhFactor = 4

// scoring scores the hits of one search. Each product is converted to float64 before it is added. That prevents a fused
// multiply-add, whose result would differ between CPUs.
type scoring struct {
	*view
	SearchOptions
	total         float64 // the number of documents
	averageLength float64
	level         uint64             // the feature level
	idfs          map[string]float64 // by term
}

func newScoring(v *view, o SearchOptions) *scoring {
	o.TanhFactor = cmp.Or(o.TanhFactor, defaultTanhFactor)
	total, length := float64(v.Len()), float64(v.documents.length)
	if o.Statistics != nil {
		total, length = float64(o.Statistics.documents), float64(o.Statistics.length)
	}
	return &scoring{view: v, SearchOptions: o, total: total, averageLength: length / max(total, 1), idfs: map[string]float64{}}
}

func (s *scoring) score(root *match, c candidate) (score float64) {
	isTFIDF := s.Scorer == TFIDF || s.Scorer == TFIDFDocNorm
	if isTFIDF && c.rec.length == 0 && s.level >= call.LevelProduction { // there is nothing to divide by
		return 0
	}
	docScore := float64(c.rec.score)
	switch s.Scorer {
	case BM25Std, BM25StdNorm:
		score = docScore * s.sum(root, c)
	case BM25StdTanh:
		score = s.tanh(docScore * s.sum(root, c))
	case BM25:
		score = docScore * s.sum(root, c) / c.spread(root)
	case TFIDF:
		score = docScore * s.sum(root, c) / c.highestFrequency() / c.spread(root)
	case TFIDFDocNorm:
		score = docScore * s.sum(root, c) / float64(max(c.rec.length, 1)) / c.spread(root)
	case DisMax:
		score = s.sum(root, c)
	case DocScore:
		score = docScore
	case Hamming:
		score = s.hamming(c.rec.payload)
	}
	if math.IsNaN(score) { // weights have overflowed
		return 0
	}
	return min(score, math.MaxFloat64)
}

func (s *scoring) tanh(score float64) float64 { return elementary.Tanh(score / float64(s.TanhFactor)) }

// normalize completes the scores of BM25StdNorm: the best one becomes 1.
func (s *scoring) normalize(hits []Hit) {
	if s.Scorer != BM25StdNorm {
		return
	}
	for _, h := range hits {
		s.BestScore = max(s.BestScore, h.Score)
	}
	for i := range hits {
		hits[i].Score = s.normalized(hits[i].Score)
	}
}

func (s *scoring) normalized(score float64) float64 {
	if s.BestScore == 0 {
		return score
	}
	return score / s.BestScore
}

// sum returns what a query node and its descendants contribute to a document's score.
func (s *scoring) sum(m *match, c candidate) (sum float64) {
	if m.Op == query.Not || !c.matches(m) {
		return 0
	}
	switch {
	case m.Op == query.Words: // among the words of a pattern, only the best one counts
		for _, f := range m.Fields {
			terms := c.rec.cell(f.Position).terms
			c.eachWord(m, terms, func(i int) { sum = max(sum, s.word(terms.Term(i), c)) })
		}
	case s.scoresWithoutWords(m):
		sum = s.formula(1, 1, float64(c.rec.length))
	}
	c.eachOperand(m, func(operand *match) {
		if m.Op == query.Or && s.Scorer == DisMax {
			sum = max(sum, s.sum(operand, c))
		} else {
			sum += s.sum(operand, c)
		}
	})
	return float64(m.Weight * sum)
}

// scoresWithoutWords reports whether a node other than Words and Not scores like a word that occurs once.
func (s *scoring) scoresWithoutWords(m *match) bool {
	return m.Op == query.All || (len(m.operands) == 0 && !s.Scorer.isStandardBM25())
}

func (s *scoring) word(term string, c candidate) float64 {
	if s.def.NoFrequencies {
		return s.formula(1, s.idf(term), float64(c.rec.length))
	}
	return s.formula(c.frequency(term), s.idf(term), float64(c.rec.length))
}

// formula returns the score of one term in a document of the given length. It grows with frequency, which bounds relies on.
func (s *scoring) formula(frequency, idf, length float64) float64 {
	switch s.Scorer {
	case DisMax:
		return frequency
	case TFIDF, TFIDFDocNorm:
		return frequency * idf
	case BM25:
		return idf * frequency / (frequency + float64(saturation*((1+s.averageLength)/2)))
	}
	norm := 1.0
	if s.averageLength > 0 {
		norm = 1 - lengthEffect + lengthEffect*length/s.averageLength
	}
	return idf * frequency * ceiling / (frequency + float64(saturation*norm))
}

// idf returns the inverse document frequency of a term, over all TEXT fields.
func (s *scoring) idf(term string) float64 {
	idf, ok := s.idfs[term]
	if ok {
		return idf
	}
	withTerm := float64(s.documentsWith(term))
	total := max(s.total, withTerm) // the statistics may be older than the term
	if s.Scorer.isStandardBM25() {
		idf = elementary.Log(1 + (total-withTerm+0.5)/(withTerm+0.5))
	} else {
		idf = math.Logb(1 + (total+1)/withTerm)
	}
	s.idfs[term] = idf
	return idf
}

func (s *scoring) documentsWith(term string) uint64 {
	if s.Statistics != nil {
		s.meter.Spend(workSeek(len(term)))
		if n, ok := s.Statistics.count(term); ok {
			return n
		}
	}
	return s.withTerm(term).GetCardinality()
}

func (s *scoring) hamming(payload string) float64 {
	if payload == "" || len(payload) != len(s.Payload) {
		return 0
	}
	s.meter.Spend(int64(len(payload) / call.DigitsPerUnit))
	return 1 / float64(1+differingBits(s.Payload, payload))
}

// frequency returns how often a term occurs in the document's TEXT fields, weighted by field.
func (c candidate) frequency(term string) float64 {
	c.meter.Spend(int64(len(c.texts)) * workFind(term))
	var n int64
	for _, f := range c.texts {
		terms := c.rec.cell(f.Position).terms
		if i, found := terms.Find(term); found {
			n += int64(terms.Count(i)) * wordWeight(f)
		}
	}
	return float64(n)
}

// highestFrequency returns the frequency of the document's most frequent term, or 1 if it has no words.
func (c candidate) highestFrequency() float64 {
	c.meter.Spend(int64(len(c.texts)))
	highest := 1.0
	for _, f := range c.texts {
		terms := c.rec.cell(f.Position).terms
		for i := range terms.Len() {
			highest = max(highest, c.frequency(terms.Term(i)))
		}
	}
	return highest
}
