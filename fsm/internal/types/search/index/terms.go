package index

import (
	"crypto/sha256"
	"encoding/binary"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// The work of each operation, in the units of package call.
const (
	workWord = 8  // splitting a word from a text, and noting its position
	workTerm = 25 // sorting a term into a list
)

// keepsValue reports whether the cells of a field store its first value, for sorting.
func keepsValue(f *schema.Field) bool { return f.Sortable || f.Kind == schema.Numeric }

// wordWeight returns how many times a word in a field counts. Redis, too, rounds the weight down to a positive integer.
func wordWeight(f *schema.Field) int64 { return int64(min(max(f.Weight, 1), 1<<20)) }

// cell turns the values of a field into terms. old is the field's previous cell, which is reused if its text is unchanged. The caller
// must pass a zero cell if the language has changed.
func (r *reader) cell(f *schema.Field, v values, language text.Language, old cell) (c cell) {
	switch {
	case !v.found:
		return cell{state: absent}
	case len(v.strings)+len(v.numbers)+len(v.vectors) == 0:
		return cell{state: valueless}
	case f.NoIndex, f.Kind == schema.Vector:
	case f.Kind == schema.Shape:
		c = r.shapeCell(f, v.strings)
	case f.Kind != schema.Text:
		c.terms = r.plainTerms(f, v)
	case r.checkOnly:
		r.countWords(f, v.strings, language)
	default:
		d := digestOf(v.strings)
		if old.digest != nil && *old.digest == d {
			r.quota.terms.Spend(int64(old.terms.Len()))
			r.quota.keptTerms.Spend(int64(old.terms.Len()))
			return old
		}
		c = r.textCell(f, v.strings, language)
		c.digest = &d
	}
	c.state = present
	switch {
	case f.Kind == schema.Numeric:
		c.first = posting.FloatTerm(v.numbers[0])
	case f.Unnormalized:
		c.first = v.strings[0]
	case f.Sortable:
		r.work += int64(len(v.strings[0]))
		c.first = text.Lower(v.strings[0])
	}
	return c
}

// A digest identifies a text. The hash must be cryptographic: a collision would leave stale terms in a cell, and a node that has rebuilt
// its index would then differ from the others.
type digest [sha256.Size]byte

func digestOf(texts []string) digest {
	b := make([]byte, 0, 256)
	for _, s := range texts {
		b = append(binary.AppendUvarint(b, uint64(len(s))), s...)
	}
	return sha256.Sum256(b)
}

// plainTerms returns the terms of a TAG, NUMERIC or GEO field.
func (r *reader) plainTerms(f *schema.Field, v values) posting.List {
	var items []posting.Item
	seen := map[string]bool{} // filled only when memory is low; otherwise duplicates are left for NewList to drop
	add := func(term string) {
		r.quota.terms.Spend(1)
		r.work += workTerm
		if r.checkOnly || seen[term] {
			return
		}
		if r.maxKept < MaxTerms {
			seen[term] = true
		}
		r.quota.keptTerms.Spend(1)
		items = append(items, posting.Item{Term: term})
	}
	for _, x := range v.numbers {
		add(posting.FloatTerm(x))
	}
	for _, s := range v.strings {
		r.work += int64(len(s))
		if f.Kind == schema.Geo {
			add(posting.UintTerm(pointBits(parsePoint(s, &r.quota.paths))))
		} else {
			splitTags(f, s, add)
		}
	}
	return posting.NewList(items)
}

// splitTags calls add with the tags in a string. White space around a tag is dropped only if the field has a separator.
func splitTags(f *schema.Field, s string, add func(tag string)) {
	for more := true; more; {
		tag := s
		more = false
		if f.Separator != 0 {
			tag, s, more = strings.Cut(s, string([]byte{f.Separator}))
			tag = strings.Trim(tag, text.Spaces)
		}
		if tag != "" || f.IndexEmpty {
			add(f.FoldTag(tag))
		}
	}
}

// textCell returns a cell with the words of a TEXT field and their positions, which begin at 1. Stop words do not take up a position.
func (r *reader) textCell(f *schema.Field, texts []string, language text.Language) (c cell) {
	if r.vocabulary == nil {
		r.vocabulary = new(vocabulary)
	}
	r.vocabulary.begin(r, f, language)
	add := func(word string) {
		added := r.vocabulary.add(word, c.span+1)
		if added {
			c.words++
			c.span++
		}
	}
	for i, s := range texts {
		if i > 0 {
			c.span += int32(max(r.def.ValueGap-1, 0))
		}
		r.eachWord(f, s, language, add)
	}
	c.terms = r.vocabulary.list()
	return c
}

// eachWord calls add for each word of s, including stop words. With INDEXEMPTY, an empty s counts as the word "".
func (r *reader) eachWord(f *schema.Field, s string, language text.Language, add func(word string)) {
	words, work := r.def.Words(s, language)
	r.work += int64(len(s)) + work
	if s == "" && f.IndexEmpty {
		add("")
	}
	for w := range words {
		r.work += workWord
		add(w.Term)
	}
}

// isStopWord reports whether an index leaves out a word. The empty word of INDEXEMPTY is never left out.
func isStopWord(def *schema.Definition, word string) bool {
	return word != "" && def.StopWords.Has(word)
}

// countWords counts the same terms as textCell. It keeps only their hashes, which take about 4 MiB for MaxTerms.
func (r *reader) countWords(f *schema.Field, texts []string, language text.Language) {
	type hash [7]byte
	seen := map[hash]bool{}
	count := func(term string) (isNew bool) {
		sum := sha256.Sum256([]byte(term))
		r.work += workWord
		if seen[hash(sum[:])] {
			return false
		}
		r.quota.terms.Spend(1)
		seen[hash(sum[:])] = true
		return true
	}
	add := func(word string) {
		if isStopWord(r.def, word) {
			return
		}
		if !count(word) {
			return
		}
		if !f.NoStem {
			r.work += text.WorkStem
			if stem := r.def.StemTerm(word, language); stem != word {
				count(stem)
			}
		}
		if f.Phonetic != "" {
			r.work += text.WorkPhonetic
			count(r.def.SoundTerm(word))
		}
	}
	for _, s := range texts {
		r.eachWord(f, s, language, add)
	}
}
