package text

import (
	"slices"
	"unicode/utf8"

	"github.com/blevesearch/snowballstem"
	"github.com/blevesearch/snowballstem/arabic"
	"github.com/blevesearch/snowballstem/danish"
	"github.com/blevesearch/snowballstem/dutch"
	"github.com/blevesearch/snowballstem/english"
	"github.com/blevesearch/snowballstem/finnish"
	"github.com/blevesearch/snowballstem/french"
	"github.com/blevesearch/snowballstem/german"
	"github.com/blevesearch/snowballstem/hungarian"
	"github.com/blevesearch/snowballstem/irish"
	"github.com/blevesearch/snowballstem/italian"
	"github.com/blevesearch/snowballstem/norwegian"
	"github.com/blevesearch/snowballstem/portuguese"
	"github.com/blevesearch/snowballstem/romanian"
	"github.com/blevesearch/snowballstem/russian"
	"github.com/blevesearch/snowballstem/spanish"
	"github.com/blevesearch/snowballstem/swedish"
	"github.com/blevesearch/snowballstem/tamil"
	"github.com/blevesearch/snowballstem/turkish"
)

// A Language chooses a stemmer. The zero value is English. Some languages have no stemmer, so that each term is its own stem.
type Language uint8

// The languages that have rules of their own.
const (
	English Language = 0
	Chinese Language = 18
)

// languages is indexed by Language. Indexes store these numbers, so only append to it.
var languages = [...]struct {
	name string
	stem func(*snowballstem.Env) bool
}{
	{"english", english.Stem},
	{"arabic", arabic.Stem},
	{"danish", danish.Stem},
	{"dutch", dutch.Stem},
	{"finnish", finnish.Stem},
	{"french", french.Stem},
	{"german", german.Stem},
	{"hungarian", hungarian.Stem},
	{"irish", irish.Stem},
	{"italian", italian.Stem},
	{"norwegian", norwegian.Stem},
	{"portuguese", portuguese.Stem},
	{"romanian", romanian.Stem},
	{"russian", russian.Stem},
	{"spanish", spanish.Stem},
	{"swedish", swedish.Stem},
	{"tamil", tamil.Stem},
	{"turkish", turkish.Stem},
	{"chinese", nil},
	{"armenian", nil},
	{"basque", nil},
	{"catalan", nil},
	{"greek", nil},
	{"hindi", nil},
	{"indonesian", nil},
	{"lithuanian", nil},
	{"nepali", nil},
	{"serbian", nil},
	{"yiddish", nil},
}

// ParseLanguage returns the language with the given name, ignoring case.
func ParseLanguage(name string) (Language, bool) {
	name = Lower(name)
	for i, l := range languages {
		if l.name == name {
			return Language(i), true
		}
	}
	return 0, false
}

// IsUnsupportedLanguage reports whether name is one of the languages that are rejected as unsupported below feature level 12.
func IsUnsupportedLanguage(name string) bool {
	return slices.Contains([]string{"armenian", "basque", "catalan", "chinese", "greek", "hindi", "indonesian", "lithuanian", "malay",
		"nepali", "serbian", "tagalog", "yiddish"}, Lower(name))
}

// String returns the name of the language, in lower case.
func (l Language) String() string { return languages[l].name }

// maxStemmed is the maximum length in bytes of a term that is stemmed, because a stemmer can take quadratic time.
const maxStemmed = 96

// WorkStem is the work of finding a stem, in the units of package call.
const WorkStem = 60

// Stem returns the stem of a term. That may be the term itself.
func (l Language) Stem(term string) string {
	if languages[l].stem == nil || len(term) > maxStemmed || !utf8.ValidString(term) {
		return term
	}
	env := snowballstem.NewEnv(term)
	languages[l].stem(env)
	if env.Current() == "" {
		return term
	}
	return env.Current()
}

// StemMark is the prefix of the stems among the terms of an index. It distinguishes the stem "run" from the word "run". No word contains
// StemMark, and it sorts before FirstWord.
const StemMark = "\x01"

// FirstWord is the lowest possible term of a word, in byte order.
const FirstWord = " "
