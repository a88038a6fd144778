package schema

import (
	"cmp"
	"iter"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// Analysis says how an index turns texts into terms. It is part of the definition, because a node that loads a snapshot must get the same
// terms from a key as the node that indexed it.
type Analysis struct {
	Tokenizer   text.Tokenizer
	MinStemmed  int // bytes of the shortest word of a document that is also indexed under its stem
	MinPhonetic int // bytes of the shortest word of a document that is also indexed under its sound
	ValueGap    int // positions from the last word of a JSON value to the first word of the next, so that no phrase spans them
}

// RedisAnalysis returns the rules of Redis with its default configuration.
func RedisAnalysis() Analysis { return Analysis{MinStemmed: 4, MinPhonetic: 3, ValueGap: 100} }

// HasOwnRules reports whether Redis would index other documents or terms.
func (d *Definition) HasOwnRules() bool { return d.Analysis != RedisAnalysis() || d.StrictNaN }

// MaxValueGap limits Analysis.ValueGap, so that the positions of a document with a million values fit in 31 bits.
const MaxValueGap = 1000

var tokenizerNames = [...]string{text.RedisTokenizer: "REDIS", text.UnicodeTokenizer: "UNICODE"}

// A numericOption connects an option of an Analysis with the variable that it sets.
type numericOption struct {
	name     string
	value    *int
	min, max int
}

func (n *Analysis) numericOptions() []numericOption {
	return []numericOption{
		{"MINSTEMLEN", &n.MinStemmed, 2, math.MaxInt32},
		{"MIN_PHONETIC_TERM_LEN", &n.MinPhonetic, 1, math.MaxInt32},
		{"MULTI_TEXT_SLOP", &n.ValueGap, 0, MaxValueGap},
	}
}

// parseOption reads an option of the analysis. It returns false if the next argument is not one.
func (n *Analysis) parseOption(a *arguments) bool {
	if a.accept("TOKENIZER") {
		n.Tokenizer = choice(a, "TOKENIZER", parseTokenizer)
		return true
	}
	for _, o := range n.numericOptions() {
		if a.accept(o.name) {
			*o.value = a.integer(o.name, o.min, o.max)
			return true
		}
	}
	return false
}

func parseTokenizer(name string) (text.Tokenizer, bool) {
	for t, known := range tokenizerNames {
		if name == known {
			return text.Tokenizer(t), true
		}
	}
	return 0, false
}

// Options returns the options of FT.CREATE that spell out the whole analysis.
func (n Analysis) Options() []string {
	words := []string{"TOKENIZER", tokenizerNames[n.Tokenizer]}
	for _, o := range n.numericOptions() {
		words = append(words, o.name, strconv.Itoa(*o.value))
	}
	return words
}

// addAnalysis adds the options that differ from RedisAnalysis. Earlier feature levels know none of them.
func (c *commandLine) addAnalysis(n Analysis) {
	redis := RedisAnalysis()
	if n.Tokenizer != redis.Tokenizer {
		c.add("TOKENIZER", tokenizerNames[n.Tokenizer])
	}
	defaults := redis.numericOptions()
	for i, o := range n.numericOptions() {
		if *o.value != *defaults[i].value {
			c.add(o.name, strconv.Itoa(*o.value))
		}
	}
}

// Words returns the words of a text, and the work of finding them beyond a unit for each byte.
func (n *Analysis) Words(s string, l text.Language) (_ iter.Seq[text.Word], work int64) {
	if l == text.Chinese {
		work = text.WorkSegment * int64(len(s))
	}
	return n.Tokenizer.Words(s, l), work
}

// StemTerm returns the term under which a word of a document is found by its stem. That is the word itself if it has no other stem.
func (n *Analysis) StemTerm(word string, l text.Language) string {
	if stem := n.Stem(word, l); stem != word {
		return text.StemMark + stem
	}
	return word
}

// Stem returns the stem of a word of a document. As in Redis, a short word is its own stem.
func (n *Analysis) Stem(word string, l text.Language) string {
	if len(word) < n.MinStemmed {
		return word
	}
	return l.Stem(word)
}

// SoundTerm returns the term under which a word of a document is found by its sound. That is the word itself if it is short or has no sound.
func (n *Analysis) SoundTerm(word string) string {
	if len(word) < n.MinPhonetic {
		return word
	}
	return cmp.Or(SoundOf(word), word)
}

// SoundOf returns the term for the sound of a word, or "" if it has none.
func SoundOf(word string) string {
	code, _ := text.Phonetic(word)
	if code == "" {
		return ""
	}
	return text.PhoneticMark + code
}
