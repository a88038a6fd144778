package query

import (
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// The lexer knows only ASCII, because it does not know whether it is reading a tag or a word. So what it takes for one word may be several
// words of a document, such as "Maria’s" or a Chinese sentence.

// termsOf returns the terms for a token that stands for a word. There is exactly one, unless the index would split the word.
func (p *parser) termsOf(t token) (terms []string) {
	word := p.text(t)
	splits := p.query.def.Tokenizer != text.RedisTokenizer || p.query.language == text.Chinese
	if !splits || isPlainASCII(word) {
		return []string{text.Lower(word)}
	}
	words, work := p.query.def.Words(p.escapeForTokenizer(t), p.query.language)
	p.meter.Spend(work)
	for w := range words {
		p.countToken()
		if p.err != nil {
			return nil
		}
		terms = append(terms, w.Term)
	}
	return terms
}

// escapeForTokenizer returns the text of a token with a backslash before each ASCII space and punctuation mark. Within one token, such as a
// parameter, they do not separate words.
func (p *parser) escapeForTokenizer(t token) string {
	written := t.text
	if t.kind == parameter {
		written = string(p.params[t.text])
	}
	var b strings.Builder
	for i := 0; i < len(written); i++ {
		if p.beginsWithEscape(written[i:]) {
			b.WriteByte('\\')
			i++
		} else if written[i] == ' ' || text.IsPunctuation(written[i]) {
			b.WriteByte('\\')
		}
		b.WriteByte(written[i])
	}
	return b.String()
}

func isPlainASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf || text.IsControl(s[i]) {
			return false
		}
	}
	return true
}

// affixed reads a word with a star before or after it. If the index would split the word, a star belongs only to the part next to it.
func (p *parser) affixed() *Node {
	t := p.advance()
	words := p.termsOf(t)
	if len(words) == 0 {
		return newNode(Nothing)
	}
	var parts []*Node
	for i, term := range words {
		before, after := t.starBefore && i == 0, t.starAfter && i == len(words)-1
		if before || after {
			parts = append(parts, p.patternNode(text.Pattern{Form: affixForm(before, after), Text: term}))
		} else {
			parts = append(parts, p.termNode(term))
		}
	}
	return p.combine(And, parts)
}
