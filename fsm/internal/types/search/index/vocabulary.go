package index

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A vocabulary turns the words of a text into a list of terms. It can be used for many texts of an index, one after the other, and then
// stems each distinct word only once. That saves time, but changes neither the lists nor the counted work. The zero value is ready to use.
type vocabulary struct {
	known   map[string]int32 // positions in lexemes, by term
	lexemes []lexeme

	// The current text.
	serial      int
	reader      *reader
	language    text.Language
	stems       bool
	terms       []textTerm
	occurrences []occurrence

	// Buffers for list.
	items     []posting.Item
	positions []int32
}

// maxLexemes is the number of terms beyond which a vocabulary forgets them all before the next text.
const maxLexemes = 1 << 18

// A lexeme is what a vocabulary remembers of a word or a stem.
type lexeme struct {
	term     string
	serial   int           // of the last text that has the term
	inText   int32         // position in the terms of that text
	stem     int32         // position in vocabulary.lexemes, or notStemmed. It is the lexeme's own if there is no separate stem
	language text.Language // of stem
	stop     bool          // it is a stop word
}

const notStemmed = -1

// A textTerm is a distinct term of the current text.
type textTerm struct {
	lexeme int32
	stem   int32 // position in vocabulary.terms. It is the term's own position if there is no separate stem
	count  int32
}

// An occurrence is a word of the current text.
type occurrence struct{ term, position int32 }

// begin starts a text. Its work and its terms are counted by r.
func (v *vocabulary) begin(r *reader, language text.Language, stems bool) {
	if v.known == nil || len(v.lexemes) > maxLexemes {
		v.known = map[string]int32{}
		v.lexemes = nil
	}
	v.serial++
	v.reader = r
	v.language = language
	v.stems = stems
	v.terms = v.terms[:0]
	v.occurrences = v.occurrences[:0]
}

// add adds a word at a position. It returns false, and adds nothing, for a stop word.
func (v *vocabulary) add(word string, position int32) bool {
	l := v.lexemeOf(word)
	if v.lexemes[l].stop {
		return false
	}
	at := v.termOf(l, v.stems)
	v.terms[at].count++
	if stem := v.terms[at].stem; stem != at {
		v.terms[stem].count++
	}
	v.occurrences = append(v.occurrences, occurrence{at, position})
	return true
}

func (v *vocabulary) lexemeOf(term string) int32 {
	l, found := v.known[term]
	if !found {
		l = int32(len(v.lexemes))
		term = strings.Clone(term) // do not keep the whole text in memory
		v.lexemes = append(v.lexemes, lexeme{term: term, stop: isStopWord(v.reader.def, term), stem: notStemmed})
		v.known[term] = l
	}
	return l
}

// termOf returns the position of a lexeme in v.terms, and first adds it if it is new in the text.
func (v *vocabulary) termOf(l int32, withStem bool) int32 {
	if known := &v.lexemes[l]; known.serial == v.serial {
		return known.inText
	}
	v.reader.quota.terms.Spend(1)
	v.reader.quota.keptTerms.Spend(1)
	v.reader.work += workTerm
	at := int32(len(v.terms))
	v.terms = append(v.terms, textTerm{lexeme: l, stem: at})
	v.lexemes[l].serial = v.serial
	v.lexemes[l].inText = at
	if withStem {
		v.reader.work += text.WorkStem
		stem := v.termOf(v.stemOf(l), false)
		v.terms[at].stem = stem
	}
	return at
}

// stemOf returns the lexeme of a word's stem, which may be the word's own.
func (v *vocabulary) stemOf(l int32) int32 {
	if known := &v.lexemes[l]; known.stem != notStemmed && known.language == v.language {
		return known.stem
	}
	word, stem := v.lexemes[l].term, l
	if stemmed := v.language.IndexedStem(word); stemmed != word {
		stem = v.lexemeOf(text.StemMark + stemmed)
	}
	v.lexemes[l].stem = stem
	v.lexemes[l].language = v.language
	return stem
}

// list returns the terms of the text with their positions.
func (v *vocabulary) list() posting.List {
	total := 0
	for _, t := range v.terms {
		total += int(t.count)
	}
	v.positions = slices.Grow(v.positions[:0], total)
	free := v.positions[:total]
	v.items = slices.Grow(v.items[:0], len(v.terms))
	for _, t := range v.terms {
		v.items = append(v.items, posting.Item{Term: v.lexemes[t.lexeme].term, Positions: free[:0]})
		free = free[t.count:]
	}
	for _, o := range v.occurrences {
		word := &v.items[o.term]
		word.Positions = append(word.Positions, o.position)
		if stem := &v.items[v.terms[o.term].stem]; stem != word {
			stem.Positions = append(stem.Positions, o.position)
		}
	}
	return posting.NewList(v.items)
}
