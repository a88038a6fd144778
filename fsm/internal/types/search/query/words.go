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
	inner := scope{narrowed: true}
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
		if isPhonetic(f) {
			inner.phonetic = append(inner.phonetic, f)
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

// word reads a word.
func (p *parser) word() *Node {
	t := p.termToken()
	var parts []*Node
	for _, term := range p.termsOf(t) {
		if term == "" && t.kind == parameter {
			p.requireIndexEmpty(p.scope.fields)
		}
		parts = append(parts, p.expanded(term))
	}
	return p.combine(And, parts)
}

// termNode returns the node for exactly one term, or nil for a stop word.
func (p *parser) termNode(term string) *Node {
	switch {
	case term == "":
		if p.scope.narrowed || p.basic {
			p.requireIndexEmpty(p.scope.fields)
		}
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
	pattern.Text = p.query.language.Spelling(text.Lower(pattern.Text))
	n := p.wordsNode()
	if !p.addPattern(n, pattern) {
		return newNode(Nothing)
	}
	return n
}

// addPattern adds a pattern to a node, unless it is too short to match anything.
func (p *parser) addPattern(n *Node, pattern text.Pattern) (added bool) {
	limits := p.options.Patterns
	isAffix := pattern.Form == text.Prefix || pattern.Form == text.Suffix || pattern.Form == text.Infix
	if isAffix && limits.MinAffix > 1 && int64(len(pattern.Text)) < limits.MinAffix {
		return false
	}
	n.Patterns = append(n.Patterns, pattern)
	n.MaxTerms = limits.MaxTerms
	return true
}

// fuzzy reads a word between percent signs.
func (p *parser) fuzzy() *Node {
	pattern := text.Pattern{Form: text.Fuzzy}
	for pattern.Edits < text.MaxEdits && p.accept('%') {
		pattern.Edits++
	}
	pattern.Text = p.text(p.termToken())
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
			for _, term := range p.termsOf(p.termToken()) {
				words = append(words, p.termNode(term))
			}
		}
		p.expect('"')
	case t.text == "":
		return p.termNode("")
	default:
		all, work := p.query.def.Words(t.text, p.query.language)
		p.meter.Spend(work)
		for w := range all {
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
