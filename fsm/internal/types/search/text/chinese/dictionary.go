package chinese

import (
	"math"
	"strconv"
	"strings"
	"sync"

	"github.com/go-ego/gse"
)

// maxWord is the number of characters in the longest word, as in Redis.
const maxWord = 5

// A spelling has the simplified characters of a word, followed by zeros.
type spelling [maxWord]uint16

// A rarity is the inverse document frequency of a word, in thousandths.
type rarity uint16

// unknownRarity stands for a character that is not a word by itself. It is higher than any rarity in the dictionary.
const unknownRarity rarity = 15_000

// A dictionary never changes after it is loaded.
type dictionary struct {
	words      map[spelling]rarity
	simplified map[rune]rune // by traditional character
}

// sharedDictionary loads the dictionary on its first call.
var sharedDictionary = sync.OnceValue(loadDictionary)

func loadDictionary() *dictionary {
	d := &dictionary{
		words:      make(map[spelling]rarity, strings.Count(gse.ZhIdf, "\n")),
		simplified: make(map[rune]rune),
	}
	pairs := []rune(traditionalAndSimplified)
	for i := 0; i < len(pairs); i += 2 {
		d.simplified[pairs[i]] = pairs[i+1]
	}
	for line := range strings.Lines(gse.ZhIdf) {
		word, frequency, _ := strings.Cut(strings.TrimSpace(line), " ")
		s, ok := d.spell(word)
		idf, err := strconv.ParseFloat(frequency, 64)
		if !ok || err != nil {
			continue
		}
		r := rarity(idf * 1000)
		if known, found := d.words[s]; !found || r < known { // two words may be simplified alike
			d.words[s] = r
		}
	}
	return d
}

// spell returns the spelling of a word. It fails if the word is too long, or is not entirely Chinese.
func (d *dictionary) spell(word string) (s spelling, ok bool) {
	n := 0
	for _, r := range word {
		if n == maxWord || !IsCharacter(r) || r > math.MaxUint16 {
			return s, false
		}
		s[n] = uint16(d.simplify(r))
		n++
	}
	return s, n > 0
}

func (d *dictionary) simplify(r rune) rune {
	if simple, ok := d.simplified[r]; ok {
		return simple
	}
	return r
}
