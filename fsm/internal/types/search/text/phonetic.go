package text

import "github.com/redraftdb/redraft/fsm/internal/types/search/text/metaphone"

// PhoneticMark is the prefix of the phonetic codes among the terms of an index. Like StemMark, it is in no word, and sorts before FirstWord.
const PhoneticMark = "\x02"

// WorkPhonetic is the work of finding the phonetic codes of a term, in the units of package call.
const WorkPhonetic = 100

// maxPhonetic is the number of bytes of a term that Phonetic looks at, so that its work is bounded.
const maxPhonetic = 64

// Phonetic returns the Double Metaphone codes of a term, without PhoneticMark. Words that sound alike have the same code. Either code
// is empty if the term has none, as a number does. The secondary code stands for another pronunciation, and may equal the primary one.
func Phonetic(term string) (primary, secondary string) {
	return metaphone.Codes(term[:min(len(term), maxPhonetic)])
}
