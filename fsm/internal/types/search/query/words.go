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
	n.Terms = p.spellings(term)
	return n
}

// spellings returns a word or tag in lower case, followed by the other terms that it stands for.
func (p *parser) spellings(term string) []string {
	if p.options.Variants {
		return text.CaseVariants(term)
	}
	return []string{term}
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
	var terms []string // those of words
	add := func(term string) {
		if n := p.termNode(term); n != nil {
			words = append(words, n)
			terms = append(terms, term)
		}
	}
	t := p.advance()
	switch {
	case p.dialect1:
		for more := true; more; more = p.token.isTerm() {
			for _, term := range p.termsOf(p.termToken()) {
				add(term)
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
			add(w.Term)
		}
	}
	n := p.sequence(words)
	splitsLines := p.query.def.Tokenizer == text.UnicodeTokenizer && p.query.language != text.Chinese
	if n != nil && p.options.Variants && splitsLines && slices.Min(terms) >= text.FirstWord {
		n.Phrase = &Phrase{Terms: terms, Fields: p.scope.fields}
	}
	return n
}

// sequence returns the node for words that follow each other, or nil if there are none.
func (p *parser) sequence(words []*Node) *Node {
	n := p.combine(And, words)
	if n != nil && n.Op == And {
		n.Proximity = Proximity{InOrder: true, Phrase: true}
	}
	return n
}
