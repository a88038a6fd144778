package query

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// tags reads the alternatives between the braces of "@field:{a | b}".
func (p *parser) tags(name token) *Node {
	f := p.field(name, schema.Tag)
	n := fieldNode(Tags, f)
	fold := text.Lower
	if f != nil {
		fold = f.FoldTag
	}
	for more := true; more; more = p.accept('|') {
		start := p.lastOffset + 1 // after the "{" or "|"
		first := p.token
		if first.isPattern() {
			pattern := p.pattern()
			for _, tag := range p.tagReadings(pattern.Text, start, []token{first}) {
				pattern.Text = fold(tag)
				p.addPattern(n, pattern)
			}
			continue
		}
		var parts []token
		var words []string
		for len(parts) == 0 || p.token.isTerm() {
			t := p.termToken()
			parts = append(parts, t)
			words = append(words, p.text(t))
		}
		joined := strings.Join(words, " ")
		if joined == "" && (first.kind != parameter || p.basic) { // an empty parameter is not a mistake in the query
			p.requireIndexEmpty(n.Fields)
		}
		for _, tag := range p.tagReadings(joined, start, parts) {
			if f != nil && !f.CaseSensitive {
				n.Terms = append(n.Terms, p.spellings(fold(tag))...)
			} else {
				n.Terms = append(n.Terms, fold(tag))
			}
		}
	}
	return n
}

// tagReadings returns the tags that the alternative which has just been read stands for. It begins at the offset start, and consists of
// parts. joined is Redis' reading: the texts of the parts, with a space between them. That loses whatever the lexer skips, so "c++"
// becomes "c".
//
// Some clients escape a tag, and others do not. A backslash that escapes nothing shows that the client does not double its backslashes.
// The others may then be escapes or part of the tag, so there are two readings.
func (p *parser) tagReadings(joined string, start int, parts []token) []string {
	first := parts[0]
	hasParameter := slices.ContainsFunc(parts, func(t token) bool { return t.kind == parameter })
	var written string
	switch {
	case !p.options.Variants || p.err != nil:
		return []string{joined}
	case first.kind == word && !hasParameter:
		written = trimTag(p.input[start:p.token.offset], first)
	case first.kind == quoted && len(parts) == 1:
		written = first.text
	case first.kind == parameter && len(parts) == 1:
		written = string(p.params[first.text])
	default:
		return []string{joined}
	}
	tag := p.unescape(written)
	if tag != written && p.hasStrayBackslash(written) {
		return []string{tag, written}
	}
	return []string{tag}
}

// trimTag removes what surrounds a tag in a query: white space that is not escaped, the stars of its first token, and a pair of
// apostrophes, which only dialect 2 reads as a token.
func trimTag(s string, first token) string {
	s = strings.TrimLeft(s, text.Spaces)
	end := len(strings.TrimRight(s, text.Spaces))
	backslashes := end - len(strings.TrimRight(s[:end], `\`))
	s = s[:min(end+backslashes%2, len(s))]
	if len(s) > 1 && s[0] == '\'' && s[len(s)-1] == '\'' {
		s = s[1 : len(s)-1]
	}
	if first.starBefore {
		s = strings.TrimPrefix(s, "*")
	}
	if first.starAfter {
		s = strings.TrimSuffix(s, "*")
	}
	return s
}

// hasStrayBackslash reports whether s has a backslash that is not part of an escape.
func (l *lexer) hasStrayBackslash(s string) bool {
	for i := 0; i < len(s); i++ {
		if l.beginsWithEscape(s[i:]) {
			i++
		} else if s[i] == '\\' {
			return true
		}
	}
	return false
}
