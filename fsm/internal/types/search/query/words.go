package query

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// inFields reads the operand of "@a|b:".
func (p *parser) inFields(modifiers []token) *Node {
	var names []string
	for _, t := range modifiers {
		if f := p.anyField(t); f != nil {
			names = append(names, f.Name)
		}
	}
	outer := p.scope
	p.narrow(names)
	p.scope.named = true
	n := p.operand()
	p.scope = outer
	for _, t := range modifiers {
		p.field(t, schema.Text) // check the field's kind last, because Redis reports an error in the operand first
	}
	return n
}

// narrow removes all but the named fields from the scope.
func (p *parser) narrow(names []string) {
	if p.query.def.NoFields {
		return
	}
	var inner scope
	for _, f := range p.scope.fields {
		p.meter.Spend(int64(len(names)) * int64(1+len(f.Name)/64))
		if !slices.Contains(names, f.Name) {
			continue
		}
		inner.bytes += len(f.Name)
		inner.fields = append(inner.fields, f)
		if !f.NoStem {
			inner.stemmed = append(inner.stemmed, f)
		}
	}
	p.scope = inner
}

// wordsNode returns a node that searches the fields of the scope.
func (p *parser) wordsNode() *Node {
	p.countBytes(p.scope.bytes)
	n := newNode(Words)
	n.Fields = p.scope.fields
	return n
}

// word reads a word. The node matches the word itself, the words with the same stem, and the stem where it occurs as a word.
func (p *parser) word() *Node {
	term := text.Lower(p.term())
	n := p.termNode(term)
	if n == nil || term == "" || p.options.Verbatim || len(p.scope.stemmed) == 0 {
		return n
	}
	expansion := func(term string) *Node {
		e := p.wordsNode()
		e.Fields = p.scope.stemmed
		e.Terms = []string{term}
		e.Expanded = true
		return e
	}
	p.meter.Spend(text.WorkStem)
	stem := p.query.language.Stem(term)
	if stem == term {
		return newNode(Or, n, expansion(text.StemMark+stem))
	}
	return newNode(Or, n, expansion(text.StemMark+stem), expansion(stem))
}

// termNode returns the node for exactly one term, or nil for a stop word.
func (p *parser) termNode(term string) *Node {
	switch {
	case term == "":
		p.requireIndexEmpty(p.scope.fields)
	case term < text.FirstWord: // only a parameter can yield such a term, and no indexed word matches it
		return newNode(Nothing)
	case !p.options.NoStopWords && p.query.def.StopWords.Has(term):
		return nil
	}
	n := p.wordsNode()
	n.Terms = []string{term}
	return n
}

func (p *parser) requireIndexEmpty(fields []*schema.Field) {
	if len(fields) > 0 && !slices.ContainsFunc(fields, func(f *schema.Field) bool { return f.IndexEmpty }) {
		p.fail(errNoIndexEmpty)
	}
}

func (p *parser) patternNode(pattern text.Pattern) *Node {
	pattern.Text = text.Lower(pattern.Text)
	n := p.wordsNode()
	n.Patterns = []text.Pattern{pattern}
	return n
}

// fuzzy reads a word between percent signs.
func (p *parser) fuzzy() *Node {
	pattern := text.Pattern{Form: text.Fuzzy}
	for pattern.Edits < text.MaxEdits && p.accept('%') {
		pattern.Edits++
	}
	pattern.Text = p.term()
	for range pattern.Edits {
		p.expect('%')
	}
	return p.patternNode(pattern)
}

// phrase reads words in quotes.
func (p *parser) phrase() *Node {
	var words []*Node
	t := p.advance()
	switch {
	case p.dialect1:
		for more := true; more; more = p.token.isTerm() {
			words = append(words, p.termNode(text.Lower(p.term())))
		}
		p.expect('"')
	case t.text == "":
		return p.termNode("")
	default:
		for w := range text.Words(t.text) {
			p.countToken()
			if p.err != nil {
				return nil
			}
			words = append(words, p.termNode(w.Term))
		}
	}
	n := p.combine(And, words)
	if n != nil && n.Op == And {
		n.Proximity = Proximity{InOrder: true, Phrase: true}
	}
	return n
}
