package index

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// An Explainer explains the scores of a search, in the words of Redis' EXPLAINSCORE. Search fills it in, and it is valid until the command
// ends.
type Explainer struct {
	scoring *scoring
	root    *match
}

// Explain returns how the score of a hit was calculated, as a tree of formulas. Each line is a node, and is followed by its children, which
// are indented by one more tab. An error's text is the complete reply to the client.
func (e *Explainer) Explain(key string) (tree string, err error) {
	s := e.scoring
	used := s.memory.Used
	err = quota.Run(func() {
		s.meter.Spend(workSeek(len(key)))
		id, _ := s.documents.find(key)
		x := explanation{s, candidate{s.view, id, s.record(id)}}
		var lines strings.Builder
		x.write(&lines, x.final(e.root), 0)
		tree = lines.String()
	})
	s.memory.Used = used // from here on, the caller counts the text
	return tree, err
}

// An explanation builds the tree for one document. It follows scoring.score and scoring.sum.
type explanation struct {
	s *scoring
	c candidate
}

// A step is a node of the tree.
type step struct {
	value    float64
	text     string
	children []step
}

func (x explanation) step(value float64, children []step, format string, args ...any) step {
	const workPerArgument, perStep = 20, 100
	x.s.meter.Spend(workPerArgument * int64(1+len(args)))
	formula := fmt.Sprintf(format, args...)
	x.s.meter.Spend(int64(len(formula))) // a huge number takes long to format
	x.s.memory.Spend(perStep + int64(len(formula)))
	return step{value, formula, children}
}

func (x explanation) write(lines *strings.Builder, s step, depth int) {
	x.s.memory.Spend(int64(depth + len(s.text)))
	lines.WriteString(strings.Repeat("\t", depth))
	for _, b := range []byte(s.text) {
		lines.WriteByte(max(b, ' ')) // a word may contain tabs and line breaks
	}
	lines.WriteByte('\n')
	for _, child := range s.children {
		x.write(lines, child, depth+1)
	}
}

// final returns the root of the tree.
func (x explanation) final(root *match) step {
	s, docScore := x.s, float64(x.c.rec.score)
	switch s.Scorer {
	case DocScore:
		return x.step(0, nil, "Document's score is %.2f", docScore)
	case Hamming:
		return x.hamming()
	case DisMax:
		return x.node(root, 1)
	case TFIDF, TFIDFDocNorm:
		return x.finalTFIDF(root)
	}
	words := x.node(root, 1)
	score := float64(docScore * words.value)
	switch {
	case s.Scorer == BM25:
		return x.step(0, []step{words}, "Final BM25 : words BM25 %.2f * document score %.2f / slop %.0f", words.value, docScore, x.c.spread(root))
	case s.Scorer == BM25StdNorm:
		return x.step(0, []step{words}, "Final BM25STD.NORM: %.2f = Original Score: %.2f / Max Score: %.2f", s.normalized(score), score, s.BestScore)
	}
	standard := x.step(0, []step{words}, "Final BM25 : words BM25 %.2f * document score %.2f", words.value, docScore)
	if s.Scorer == BM25StdTanh {
		return x.step(0, []step{standard}, "Final Normalized BM25 : tanh(stretch factor 1/%d * Final BM25 %.2f)", s.TanhFactor, score)
	}
	return standard
}

func (x explanation) finalTFIDF(root *match) step {
	norm, normName := float64(x.c.rec.length), "length"
	if x.s.Scorer == TFIDF {
		norm, normName = x.c.highestFrequency(), "max frequency"
	}
	switch {
	case x.c.rec.score == 0:
		return x.step(0, nil, "Document score is 0")
	case x.c.rec.length == 0:
		return x.step(0, nil, "Document %s is 0", normName)
	}
	words := x.node(root, 1)
	return x.step(0, []step{words}, "Final TFIDF : words TFIDF %.2f * document score %.2f / norm %.0f / slop %.0f",
		words.value, float64(x.c.rec.score), norm, x.c.spread(root))
}

func (x explanation) hamming() step {
	payload := x.c.rec.payload
	score := x.s.hamming(payload)
	if score == 0 {
		return x.step(0, nil, "Payloads provided to scorer vary in length")
	}
	return x.step(0, nil, "String length is %d. Bit count is %d. Result is (1 / count + 1) = %.2f",
		len(payload), differingBits(x.s.Payload, payload), score)
}

// differingBits returns the Hamming distance of two strings of equal length.
func differingBits(a []byte, b string) (n int) {
	for i := range a {
		n += bits.OnesCount8(a[i] ^ b[i])
	}
	return n
}

// node explains what m contributes. outer is the weight of the nodes above it that the tree leaves out.
func (x explanation) node(m *match, outer float64) step {
	weight := float64(outer * m.Weight)
	switch {
	case m.Op == query.Not || !x.c.matches(m):
		return x.withoutWord(weight, 0)
	case m.Op == query.Words:
		return x.bestWord(m, weight)
	case x.s.scoresWithoutWords(m):
		return x.withoutWord(weight, 1)
	case len(m.operands) == 0:
		return x.withoutWord(weight, 0)
	case m.Op == query.Optional:
		return x.node(m.operands[0], weight)
	}
	x.s.meter.Spend(int64(len(m.operands)))
	operands := m.operands
	if m.Op == query.Or {
		operands = slices.DeleteFunc(slices.Clone(operands), func(operand *match) bool { return !x.c.matches(operand) })
	}
	isOneWord := m.Op == query.Or && slices.ContainsFunc(m.Children, func(n *query.Node) bool { return n.Expanded })
	if isOneWord && len(operands) == 1 {
		return x.node(operands[0], weight)
	}
	return x.combination(m.Op, operands, weight)
}

func (x explanation) combination(op query.Op, operands []*match, weight float64) step {
	var children []step
	sum := 0.0
	for _, operand := range operands {
		child := x.node(operand, 1)
		children = append(children, child)
		if op == query.Or && x.s.Scorer == DisMax {
			sum = max(sum, child.value)
		} else {
			sum += child.value
		}
	}
	value := float64(weight * sum)
	switch x.s.Scorer {
	case DisMax:
		return x.step(value, children, "%.2f = Weight %.2f * children DISMAX %.2f", value, weight, sum)
	case TFIDF, TFIDFDocNorm:
		return x.step(value, children, "(Weight %.2f * total children TFIDF %.2f)", weight, sum)
	}
	return x.step(value, children, "(Weight %.2f * children BM25 %.2f)", weight, sum)
}

// bestWord explains a Words node by the word that gives it its score.
func (x explanation) bestWord(m *match, weight float64) step {
	word, highest := "", -1.0
	for _, f := range m.Fields {
		terms := x.c.rec.cell(f.Position).terms
		x.c.eachWord(m, terms, func(i int) {
			if score := x.s.word(terms.Term(i), x.c); score > highest {
				word, highest = terms.Term(i), score
			}
		})
	}
	if highest < 0 {
		return x.withoutWord(weight, 0)
	}
	frequency := 1.0
	if !x.s.def.NoFrequencies {
		frequency = x.c.frequency(word)
	}
	value, idf := float64(weight*highest), x.s.idf(word)
	switch x.s.Scorer {
	case DisMax:
		return x.disMax(weight, frequency)
	case TFIDF, TFIDFDocNorm:
		return x.step(value, nil, "(TFIDF %.2f = Weight %.2f * TF %.0f * IDF %.2f)", value, weight, frequency, idf)
	case BM25:
		return x.step(value, nil, "(%.2f = Weight %.2f * IDF %.2f * F %.0f / (F %.0f + k1 1.2 * (1 - b 0.5 + b 0.5 * Average Len %.2f)))",
			value, weight, idf, frequency, frequency, x.s.averageLength)
	}
	return x.standardBM25(displayed(word), value, weight, idf, frequency)
}

// displayed returns a term with the signs that Redis puts in front of a stem and of a sound.
func displayed(term string) string {
	if stem, ok := strings.CutPrefix(term, text.StemMark); ok {
		return "+" + stem
	}
	if sound, ok := strings.CutPrefix(term, text.PhoneticMark); ok {
		return "<" + sound
	}
	return term
}

// withoutWord explains a node that scores like a word which occurs once, or, if frequency is 0, not at all.
func (x explanation) withoutWord(weight, frequency float64) step {
	value := float64(weight * x.s.formula(frequency, 1, float64(x.c.rec.length)))
	switch scorer := x.s.Scorer; {
	case scorer == DisMax:
		return x.disMax(weight, frequency)
	case scorer == TFIDF || scorer == TFIDFDocNorm:
		return x.step(value, nil, "(TFIDF %.2f = Weight %.2f * Frequency %.0f)", value, weight, frequency)
	case scorer == BM25 && frequency == 0:
		return x.step(0, nil, "Frequency 0 -> value 0")
	case scorer == BM25:
		return x.step(value, nil, "(%.2f = Weight %.2f * F 1 / (F 1 + k1 1.2 * (1 - b 0.5 + b 0.5 * Average Len %.2f)))",
			value, weight, x.s.averageLength)
	case frequency == 0:
		return x.step(0, nil, "Irrelevant token -> score is 0")
	}
	return x.standardBM25("*", value, weight, 1, 1)
}

func (x explanation) disMax(weight, frequency float64) step {
	value := float64(weight * frequency)
	return x.step(value, nil, "DISMAX %.2f = Weight %.2f * Frequency %.0f", value, weight, frequency)
}

func (x explanation) standardBM25(word string, value, weight, idf, frequency float64) step {
	const format = "%s: (%.2f = Weight %.2f * IDF %.2f * (F %.2f * (k1 1.2 + 1)) / " +
		"(F %.2f + k1 1.2 * (1 - b 0.75 + b 0.75 * Doc Len %d / Average Doc Len %.2f)))"
	return x.step(value, nil, format, word, value, weight, idf, frequency, frequency, x.c.rec.length, x.s.averageLength)
}
