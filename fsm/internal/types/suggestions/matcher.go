package suggestions

import "github.com/redraftdb/redraft/fsm/internal/lettercase"

// A prefix is what a user has typed.
type prefix struct {
	folded   []rune
	bytes    int   // the size of the argument
	maxEdits uint8 // 0, or 1 for a fuzzy search
	anyCase  bool  // a suggestion that differs from the prefix only in case counts as typed in full
}

func newPrefix(arg []byte, fuzzy bool) prefix {
	p := prefix{bytes: len(arg)}
	for _, r := range cleanText(arg) {
		p.folded = append(p.folded, fold(r))
	}
	if fuzzy {
		p.maxEdits = 1
	}
	return p
}

// fold returns the same character for those that differ only in case. Some letters fold to several characters, as "ß" does to "ss". Redis
// compares only the first of them.
func fold(r rune) rune {
	switch r {
	case 'ß', 'ẞ', 'ﬅ', 'ﬆ':
		return 's'
	case 'İ':
		return 'i'
	case 'ﬀ', 'ﬁ', 'ﬂ', 'ﬃ', 'ﬄ':
		return 'f'
	case 'ΐ':
		return 'ι'
	case 'ΰ':
		return 'υ'
	case 'և':
		return 'ե'
	}
	return lettercase.Fold(r)
}

// tooMany stands for any number of edits that no search allows.
const tooMany = 2

// A matcher compares a text with a prefix, one character of the text at a time. An edit inserts, deletes or replaces a character.
type matcher struct {
	length int // the characters that were read
	// band has the edits that turn these characters into the first length-1, length and length+1 characters of the prefix. It is the part
	// of a row of Levenshtein's table in which a value can be below tooMany.
	band [3]uint8
	// edits is the fewest edits that turn a beginning of the text into the whole prefix.
	edits uint8
}

func newMatcher() matcher { return matcher{band: [3]uint8{tooMany, 0, 1}, edits: tooMany} }

// read returns the state after one more character.
func (m matcher) read(p *prefix, r rune) matcher {
	next := matcher{length: m.length + 1, band: [3]uint8{tooMany, tooMany, tooMany}, edits: m.edits}
	if len(p.folded) == 0 {
		next.edits = p.maxEdits // everything matches; Redis counts an edit in a fuzzy search
		return next
	}
	if m.length > len(p.folded) {
		return next
	}
	r = fold(r)
	for i := range next.band {
		column := m.length + i
		if column > len(p.folded) {
			break
		}
		edits := m.band[i] + 1 // r replaces a character
		if column > 0 && p.folded[column-1] == r {
			edits = m.band[i]
		}
		if i+1 < len(m.band) {
			edits = min(edits, m.band[i+1]+1) // r is one too many
		}
		if i > 0 {
			edits = min(edits, next.band[i-1]+1) // a character is missing
		}
		next.band[i] = min(edits, tooMany)
		if column == len(p.folded) {
			next.edits = min(next.edits, edits)
		}
	}
	return next
}

// fewestEdits returns a lower bound of edits for all texts that begin with the characters that were read.
func (m matcher) fewestEdits() uint8 { return min(m.edits, m.band[0], m.band[1], m.band[2]) }
