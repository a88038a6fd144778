package index

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// Redis removes the line breaks of a text, which joins the words on either side. So clients do the same when they turn a text into a
// phrase, and look for "first line\nsecond line" with "first linesecond line". An index with text.UnicodeTokenizer has "line" and "second"
// instead, and does not know what was between them. It finds such a document in four steps, each with fewer candidates:
//
//  1. Split the words of the phrase into pieces that are terms of the field, or stop words. Often there is no way to do so.
//  2. Take the documents that have all pieces of a split.
//  3. Keep those in which the pieces follow each other.
//  4. Read their texts, remove the line breaks, and look for the phrase.

// A piece is a part of a word, or all of it. from and to are offsets in the word.
type piece struct {
	from, to int
	isStop   bool
}

// A splitWord is a word of a phrase with its pieces, ordered by from. Each piece belongs to a sequence of pieces that spells the word.
type splitWord struct {
	text   string
	pieces []piece
}

func (w splitWord) isWhole(p piece) bool { return p.to-p.from == len(w.text) }

func (w splitWord) canSplit() bool {
	return slices.ContainsFunc(w.pieces, func(p piece) bool { return !w.isWhole(p) })
}

// needsTerm reports whether stop words alone cannot spell the word.
func (w splitWord) needsTerm() bool {
	reached := make([]bool, len(w.text)+1)
	reached[0] = true
	for _, p := range w.pieces {
		reached[p.to] = reached[p.to] || (reached[p.from] && p.isStop)
	}
	return !reached[len(w.text)]
}

// addAcrossLines adds the documents that have m's phrase once their line breaks are removed.
func (s *search) addAcrossLines(m *match, within *roaring.Bitmap) {
	for _, f := range m.Phrase.Fields {
		words := s.splitPhrase(m.Phrase, f)
		if words == nil {
			continue
		}
		seams := seamsOf(words)
		candidates := s.without(s.withPieces(words, f, within), m.docs)
		found := s.filter(candidates, func(_ uint32, rec *record) bool {
			return s.piecesFollow(words, rec.cell(f.Position).terms) && s.hasJoined(rec, f, m.Phrase.Terms, seams)
		})
		s.add(found, m.docs) // m.docs may be shared
		m.docs = found
	}
}

// splitPhrase is step 1. It returns nil if there is nothing to find. As with any phrase, stop words alone find nothing.
func (s *search) splitPhrase(phrase *query.Phrase, f *schema.Field) (words []splitWord) {
	for _, term := range phrase.Terms {
		w := s.split(term, s.columns[f.Position].terms)
		if len(w.pieces) == 0 {
			return nil
		}
		words = append(words, w)
	}
	if !slices.ContainsFunc(words, splitWord.canSplit) || !slices.ContainsFunc(words, splitWord.needsTerm) {
		return nil
	}
	return words
}

func (s *search) split(word string, terms *posting.Table) splitWord {
	const perPiece = 48
	var pieces []piece
	s.meter.Spend(int64(len(word)))
	reached := make([]bool, len(word)+1)
	reached[0] = true
	add := func(p piece) {
		s.memory.Spend(perPiece)
		pieces = append(pieces, p)
		reached[p.to] = true
	}
	for from := range len(word) {
		if !reached[from] {
			continue
		}
		s.meter.Spend(int64(len(s.def.StopWords) / 4))
		for _, stop := range s.def.StopWords {
			if stop != "" && strings.HasPrefix(word[from:], stop) {
				add(piece{from, from + len(stop), true})
			}
		}
		for to := from + 1; to <= len(word); to++ {
			next := s.firstTermFrom(terms, word[from:to])
			if !strings.HasPrefix(next, word[from:to]) {
				break
			}
			if len(next) == to-from {
				add(piece{from, to, false})
			}
		}
	}

	leadsToEnd := make([]bool, len(word)+1)
	leadsToEnd[len(word)] = true
	for _, p := range slices.Backward(pieces) {
		leadsToEnd[p.from] = leadsToEnd[p.from] || leadsToEnd[p.to]
	}
	return splitWord{word, slices.DeleteFunc(pieces, func(p piece) bool { return !leadsToEnd[p.to] })}
}

// firstTermFrom returns the first term that does not sort before start, or "".
func (s *search) firstTermFrom(terms *posting.Table, start string) string {
	s.meter.Spend(workSeek(len(start)))
	for b := range terms.From(start) {
		return b.Term
	}
	return ""
}

// withPieces is step 2. It returns the documents that have each word whole or in pieces, and at least one word in pieces.
func (s *search) withPieces(words []splitWord, f *schema.Field, within *roaring.Bitmap) *roaring.Bitmap {
	terms := s.columns[f.Position].terms
	docs := s.all(within)
	anySplit := roaring.New()
	for _, w := range words {
		used := s.memory.Used
		reached := map[int]*roaring.Bitmap{0: docs} // by offset: the documents that have pieces which spell the word up to there
		whole := roaring.New()
		for _, p := range w.pieces {
			next := reached[p.from]
			if term := w.text[p.from:p.to]; !p.isStop && !next.IsEmpty() {
				next = s.restrict(s.union(terms.Between(term, term)), next)
			}
			if w.isWhole(p) {
				whole = next
				continue
			}
			if reached[p.to] == nil {
				reached[p.to] = roaring.New()
			}
			s.memory.Spend(setBytes(next))
			s.add(reached[p.to], next)
		}
		s.memory.Used = used
		docs = whole
		if split := reached[len(w.text)]; split != nil {
			s.add(anySplit, split)
			s.add(split, whole)
			docs = split
		}
	}
	return s.restrict(docs, anySplit)
}

// piecesFollow is step 3. terms are those of a document's field.
func (s *search) piecesFollow(words []splitWord, terms posting.List) bool {
	const noTerm = 0      // in place of a position, as long as all pieces are stop words; positions begin at 1
	last := []int{noTerm} // the positions at which the words so far can end, sorted
	for _, w := range words {
		s.meter.Spend(call.WorkVisit + int64(len(w.text)))
		ends := make([][]int, len(w.text)+1) // like last, for each offset
		ends[0] = last
		for _, p := range w.pieces {
			before := ends[p.from]
			next := before
			if !p.isStop && len(before) > 0 {
				next = slices.DeleteFunc(s.positionsOf(w.text[p.from:p.to], terms), func(position int) bool {
					_, follows := slices.BinarySearch(before, position-1)
					return !follows && before[0] != noTerm
				})
			}
			s.meter.SpendSorting(1+len(ends[p.to])+len(next), 0)
			ends[p.to] = append(ends[p.to], next...)
			slices.Sort(ends[p.to])
			ends[p.to] = slices.Compact(ends[p.to])
		}
		last = ends[len(w.text)]
		if len(last) == 0 {
			return false
		}
	}
	return true
}

func (s *search) positionsOf(term string, terms posting.List) []int {
	s.meter.Spend(workFind(term))
	i, found := terms.Find(term)
	if !found {
		return nil
	}
	s.meter.Spend(call.WorkVisit + int64(terms.Count(i)))
	return terms.AppendPositions(nil, i, 0)
}

// hasJoined is step 4.
func (s *search) hasJoined(rec *record, f *schema.Field, phrase []string, seams seams) bool {
	s.meter.Spend(call.WorkKey + workSeek(len(rec.key)))
	r, ok := newReader(s.def, s.db, []byte(rec.key))
	if !ok {
		return false
	}
	var texts []string
	_ = r.limited(func() { texts = r.values(f).strings }) // the document has been indexed, so it is within the limits
	s.meter.Spend(r.work)
	return slices.ContainsFunc(texts, func(t string) bool {
		return seams.occurIn(t) && s.hasPhrase(text.WithoutLineBreaks(t), rec.language, phrase)
	})
}

func (s *search) hasPhrase(t string, language text.Language, phrase []string) bool {
	words, work := s.def.Words(t, language)
	s.meter.Spend(int64(len(t)) + work)
	var window []string // the latest words
	for w := range words {
		s.meter.Spend(workWord + int64(len(phrase)/4))
		if isStopWord(s.def, w.Term) {
			continue
		}
		window = append(window, w.Term)
		window = window[max(0, len(window)-len(phrase)):]
		if slices.Equal(window, phrase) {
			return true
		}
	}
	return false
}

// seams are the pairs of bytes at which pieces meet. They spare most texts from being split into words.
type seams map[[2]byte]bool

func seamsOf(words []splitWord) seams {
	all := seams{}
	for _, w := range words {
		for _, p := range w.pieces {
			if p.from > 0 {
				all[[2]byte{w.text[p.from-1], w.text[p.from]}] = true
			}
		}
	}
	return all
}

// occurIn reports whether a text may have a line break at one of the seams. Only ASCII characters without an escape can rule that out.
func (all seams) occurIn(t string) bool {
	before := byte(' ') // the latest byte that is not a line break
	for i := range len(t) {
		c := t[i]
		if text.IsLineBreak(c) {
			continue
		}
		if i > 0 && text.IsLineBreak(t[i-1]) {
			isPlain := before < utf8.RuneSelf && c < utf8.RuneSelf && before != '\\' && c != '\\'
			if !isPlain || all[[2]byte{lowerASCII(before), lowerASCII(c)}] {
				return true
			}
		}
		before = c
	}
	return false
}

func lowerASCII(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c - 'A' + 'a'
	}
	return c
}
