package text

import (
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// A Form says how a Pattern compares its text with a term.
type Form uint8

// The forms.
const (
	Prefix   Form = iota // the term begins with the text
	Suffix               // the term ends with the text
	Infix                // the term contains the text
	Wildcard             // in the text, "?" matches one character, "*" matches any number, and a backslash escapes the next character
	Fuzzy                // the term differs from the text by at most Edits insertions, deletions or replacements of a character
)

// String returns the name of the form, in upper case.
func (f Form) String() string {
	return [...]string{"PREFIX", "SUFFIX", "INFIX", "WILDCARD", "FUZZY"}[f]
}

// MaxEdits is the limit of Pattern.Edits.
const MaxEdits = 3

// A Pattern stands for a set of terms.
type Pattern struct {
	Form  Form
	Text  string
	Edits int
}

// Start returns a prefix that all matching terms share.
func (p Pattern) Start() string {
	switch p.Form {
	case Prefix:
		return p.Text
	case Wildcard:
		return p.Text[:strings.IndexAny(p.Text+"*", `*?\`)]
	}
	return ""
}

// Match reports whether term matches the pattern. It counts the work on m.
func (p Pattern) Match(term string, m module.Meter) bool {
	m.Spend(1 + int64(len(term)/8))
	switch p.Form {
	case Prefix:
		return strings.HasPrefix(term, p.Text)
	case Suffix:
		return strings.HasSuffix(term, p.Text)
	case Infix:
		return strings.Contains(term, p.Text)
	case Wildcard:
		return matchWildcard(p.Text, term, m)
	}
	m.Spend(int64(1+len(term)/32) << (2 * p.Edits))
	return withinEdits(p.Text, term, p.Edits)
}

// matchWildcard matches from left to right. After a mismatch, the most recent star absorbs one more character. Earlier stars never
// need to be revisited.
func matchWildcard(pattern, term string, m module.Meter) bool {
	var starred bool
	var afterStar, unmatched string // the pattern after the latest star, and the term after what that star has taken
	for pattern != "" || term != "" {
		m.Spend(1)
		want, rest := cutCharacter(pattern)
		if want == "*" {
			starred = true
			afterStar = rest
			unmatched = term
			pattern = rest
			continue
		}
		anything := want == "?"
		if want == `\` && rest != "" {
			want, rest = cutCharacter(rest)
		}
		got, tail := cutCharacter(term)
		switch {
		case got != "" && (anything || got == want):
			pattern, term = rest, tail
		case starred && unmatched != "":
			_, unmatched = cutCharacter(unmatched)
			pattern, term = afterStar, unmatched
		default:
			return false
		}
	}
	return true
}

// withinEdits reports whether the Levenshtein distance between a and b is at most edits. It tries each kind of edit at the first
// difference.
func withinEdits(a, b string, edits int) bool {
	if edits == 0 {
		return a == b
	}
	for a != "" || b != "" {
		x, restA := cutCharacter(a)
		y, restB := cutCharacter(b)
		if x != y {
			return withinEdits(restA, restB, edits-1) || withinEdits(restA, b, edits-1) || withinEdits(a, restB, edits-1)
		}
		a, b = restA, restB
	}
	return true
}

func cutCharacter(s string) (first, rest string) {
	_, size := utf8.DecodeRuneInString(s)
	return s[:size], s[size:]
}
