package index

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A vocabulary turns the words of a text into a list of terms. It can be used for many texts of an index, one after the other, and then
// finds the stem and the sound of each distinct word only once. That saves time, but changes neither the lists nor the counted work.
// The zero value is ready to use.
type vocabulary struct {
	known   map[string]int32 // positions in lexemes, by term
	lexemes []lexeme

	// The current text.
	serial      int
	reader      *reader
	language    text.Language
	field       *schema.Field
	terms       []textTerm
	occurrences []occurrence

	// Buffers for list.
	items     []posting.Item
	positions []int32
}

// maxLexemes is the number of terms beyond which a vocabulary forgets them all before the next text.
const maxLexemes = 1 << 18

// A lexeme is what a vocabulary remembers of a word, a stem or a sound.
type lexeme struct {
	term     string
	serial   int           // of the last text that has the term
	inText   int32         // position in the terms of that text
	stem     int32         // position in vocabulary.lexemes, or unknown. It is the lexeme's own if there is no separate stem
	sound    int32         // like stem
	language text.Language // of stem
	stop     bool          // it is a stop word
}

const unknown = -1

// A textTerm is a distinct term of the current text.
type textTerm struct {
	lexeme int32
	stem   int32 // position in vocabulary.terms. It is the term's own position if there is no separate stem
	sound  int32 // like stem
	count  int32
}

// An occurrence is a word of the current text.
type occurrence struct{ term, position int32 }

// begin starts a text. Its work and its terms are counted by r.
func (v *vocabulary) begin(r *reader, f *schema.Field, language text.Language) {
	if v.known == nil || len(v.lexemes) > maxLexemes {
		v.known = map[string]int32{}
		v.lexemes = nil
	}
	v.serial++
	v.reader = r
	v.language = language
	v.field = f
	v.terms = v.terms[:0]
	v.occurrences = v.occurrences[:0]
}

// add adds a word at a position. It returns false, and adds nothing, for a stop word.
func (v *vocabulary) add(word string, position int32) bool {
	l := v.lexemeOf(word)
	if v.lexemes[l].stop {
		return false
	}
	at := v.wordOf(l)
	v.terms[at].count++
	if stem := v.terms[at].stem; stem != at {
		v.terms[stem].count++
	}
	if sound := v.terms[at].sound; sound != at {
		v.terms[sound].count++
	}
	v.occurrences = append(v.occurrences, occurrence{at, position})
	return true
}

func (v *vocabulary) lexemeOf(term string) int32 {
	l, found := v.known[term]
	if !found {
		l = int32(len(v.lexemes))
		term = strings.Clone(term) // do not keep the whole text in memory
		v.lexemes = append(v.lexemes, lexeme{term: term, stop: isStopWord(v.reader.def, term), stem: unknown, sound: unknown})
		v.known[term] = l
	}
	return l
}

// wordOf is like termOf, but also adds the stem and the sound of a new word, if the field has them.
func (v *vocabulary) wordOf(l int32) int32 {
	isNew := v.lexemes[l].serial != v.serial
	at := v.termOf(l)
	if isNew && !v.field.NoStem {
		v.reader.work += text.WorkStem
		stem := v.termOf(v.stemOf(l))
		v.terms[at].stem = stem
	}
	if isNew && v.field.Phonetic != "" {
		v.reader.work += text.WorkPhonetic
		sound := v.termOf(v.soundOf(l))
		v.terms[at].sound = sound
	}
	return at
}

// termOf returns the position of a lexeme in v.terms, and first adds it if it is new in the text.
func (v *vocabulary) termOf(l int32) int32 {
	if known := &v.lexemes[l]; known.serial == v.serial {
		return known.inText
	}
	v.reader.quota.terms.Spend(1)
	v.reader.quota.keptTerms.Spend(1)
	v.reader.work += workTerm
	at := int32(len(v.terms))
	v.terms = append(v.terms, textTerm{lexeme: l, stem: at, sound: at})
	v.lexemes[l].serial = v.serial
	v.lexemes[l].inText = at
	return at
}

// stemOf returns the lexeme of a word's stem, which may be the word's own.
func (v *vocabulary) stemOf(l int32) int32 {
	if known := &v.lexemes[l]; known.stem != unknown && known.language == v.language {
		return known.stem
	}
	stem := v.lexemeOf(v.reader.def.StemTerm(v.lexemes[l].term, v.language))
	v.lexemes[l].stem = stem
	v.lexemes[l].language = v.language
	return stem
}

// soundOf returns the lexeme of a word's sound, which may be the word's own.
func (v *vocabulary) soundOf(l int32) int32 {
	if v.lexemes[l].sound == unknown {
		sound := v.lexemeOf(v.reader.def.SoundTerm(v.lexemes[l].term))
		v.lexemes[l].sound = sound
	}
	return v.lexemes[l].sound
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
		if sound := &v.items[v.terms[o.term].sound]; sound != word {
			sound.Positions = append(sound.Positions, o.position)
		}
	}
	return posting.NewList(v.items)
}
