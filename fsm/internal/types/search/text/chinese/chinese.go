// Package chinese splits a run of Chinese characters into words.
//
// Like Redis, it uses MMSEG, the algorithm of Chih-Hao Tsai. To find the next word, it forms all chunks: sequences of up to three words of
// the dictionary that begin at the current position. It takes the first word of the best chunk. The best chunk
//
//  1. covers the most characters,
//  2. then has the fewest words,
//  3. then has words of the most even length,
//  4. then has the most common words of a single character.
//
// Traditional characters are first replaced with simplified ones, so that either spelling finds both.
//
// The dictionary comes from the library gse. That library's own segmenter is not used, because it compares sums of logarithms, which may
// differ between CPUs. The dictionary is part of the program's file, and takes no memory until the first Chinese character is seen.
// Another version of the dictionary gives other words, and so needs a feature level.
package chinese

import (
	"cmp"
	"iter"
	"math"
	"unicode/utf8"
)

// IsCharacter reports whether r is a Chinese character.
func IsCharacter(r rune) bool {
	return (0x3400 <= r && r <= 0x4dbf) || (0x4e00 <= r && r <= 0x9fff) || (0xf900 <= r && r <= 0xfaff) || (0x20000 <= r && r <= 0x3ffff)
}

const (
	chunkWords = 3
	lookahead  = chunkWords * maxWord // the characters that decide about the next word
	windowSize = 128                  // the characters that are examined together
)

// Words yields the words of the Chinese characters at the beginning of s: each word in simplified characters, and the offset in s at which
// it ends. It takes time in proportion to the number of these characters.
func Words(s string) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		d := sharedDictionary()
		var buffer [windowSize]character
		for end := 0; ; {
			offset := end
			w := d.examine(buffer[:0], s[offset:])
			if len(w) == 0 {
				return
			}
			unused := 0
			if len(w) == windowSize {
				unused = lookahead // the run may go on, so the next window decides about these
			}
			for len(w) > unused {
				n := w.best(chunk{}).first
				end = offset + w[n-1].end
				if !yield(w[:n].String(), end) {
					return
				}
				w = w[n:]
			}
		}
	}
}

// A character describes a position in a text.
type character struct {
	simplified rune
	end        int    // the offset after the character
	lengths    uint8  // bit n is set if a word of n characters begins here; a single character is always a word
	rarity     rarity // of the character as a word
}

// A window is a part of a run of Chinese characters.
type window []character

// examine fills the capacity of w with the Chinese characters at the beginning of s, and looks up the words that they form.
func (d *dictionary) examine(w window, s string) window {
	for offset, r := range s {
		if !IsCharacter(r) || len(w) == cap(w) {
			break
		}
		w = append(w, character{simplified: d.simplify(r), end: offset + utf8.RuneLen(r), lengths: 1 << 1, rarity: unknownRarity})
	}
	for i := range w {
		var word spelling
		for n := 1; n <= min(maxWord, len(w)-i) && w[i+n-1].simplified <= math.MaxUint16; n++ {
			word[n-1] = uint16(w[i+n-1].simplified)
			r, found := d.words[word]
			if found {
				w[i].lengths |= 1 << n
			}
			if found && n == 1 {
				w[i].rarity = r
			}
		}
	}
	return w
}

// String returns the simplified characters.
func (w window) String() string {
	b := make([]byte, 0, maxWord*utf8.UTFMax)
	for _, c := range w {
		b = utf8.AppendRune(b, c.simplified)
	}
	return string(b)
}

// A chunk summarizes a sequence of words at the beginning of a window.
type chunk struct {
	first      int // the length of the first word
	characters int
	words      int
	squares    int // the sum of the squared lengths; with the same characters and words, a lower sum means a lower variance
	rarity     int // the sum for the words of a single character
}

// best returns the best chunk that begins with the words of start. Of equally good chunks, it returns the one with the longest first word.
func (w window) best(start chunk) chunk {
	if start.words == chunkWords || start.characters == len(w) {
		return start
	}
	next := w[start.characters]
	var best chunk
	for n := maxWord; n >= 1; n-- {
		if next.lengths&(1<<n) == 0 {
			continue
		}
		longer := chunk{cmp.Or(start.first, n), start.characters + n, start.words + 1, start.squares + n*n, start.rarity}
		if n == 1 {
			longer.rarity += int(next.rarity)
		}
		if c := w.best(longer); c.beats(best) {
			best = c
		}
	}
	return best
}

func (c chunk) beats(other chunk) bool {
	return cmp.Or(c.characters-other.characters, other.words-c.words, other.squares-c.squares, other.rarity-c.rarity) > 0
}

// Simplify returns s with its traditional characters replaced by simplified ones.
func Simplify(s string) string {
	d := sharedDictionary()
	simplified := make([]byte, 0, len(s))
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if IsCharacter(r) {
			simplified = utf8.AppendRune(simplified, d.simplify(r))
		} else {
			simplified = append(simplified, s[:size]...)
		}
		s = s[size:]
	}
	return string(simplified)
}
