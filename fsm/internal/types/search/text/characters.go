package text

import "slices"

// IsPunctuation reports whether c is a visible ASCII character other than a letter or digit.
func IsPunctuation(c byte) bool {
	return ('!' <= c && c <= '/') || (':' <= c && c <= '@') || ('[' <= c && c <= '`') || ('{' <= c && c <= '~')
}

// IsControl reports whether c is an ASCII control character.
func IsControl(c byte) bool { return c < ' ' || c == 0x7f }

// IsLineBreak reports whether Redis removes c from a text, as it does with a line break. That applies to all control characters but the tab.
func IsLineBreak(c byte) bool { return IsControl(c) && c != '\t' }

// WithoutLineBreaks returns s without the bytes for which IsLineBreak is true.
func WithoutLineBreaks(s string) string { return string(slices.DeleteFunc([]byte(s), IsLineBreak)) }

// Spaces lists the ASCII white space characters.
const Spaces = " \t\n\v\f\r"

// A runeRange includes both of its ends.
type runeRange struct{ first, last rune }

// inRanges reports whether r is in one of the ranges, which must be sorted.
func inRanges(ranges []runeRange, r rune) bool {
	low, high := 0, len(ranges)
	for low < high {
		middle := (low + high) / 2
		switch {
		case r < ranges[middle].first:
			high = middle
		case r > ranges[middle].last:
			low = middle + 1
		default:
			return true
		}
	}
	return false
}

func isUnicodeSeparator(r rune) bool { return inRanges(separators[:], r) }
func isInvisible(r rune) bool        { return inRanges(invisibles[:], r) }

// separators lists the characters beyond ASCII at which UnicodeTokenizer splits. The tables of package unicode cannot be used, because
// they change with the version of Go.
//
// Like "$" and "+", common signs separate words. Emoji do not, so that they can be searched for. Nor does punctuation that is written
// inside of words, such as the Hebrew geresh and the Armenian question mark.
var separators = [...]runeRange{
	{0x0080, 0x00a9}, // control characters, no-break space, ¡ ¢ £ ¤ ¥ ¦ § ¨ ©
	{0x00ab, 0x00ac}, // « ¬
	{0x00ae, 0x00b1}, // ® ¯ ° ±
	{0x00b4, 0x00b4}, // ´, which is often typed for an apostrophe
	{0x00b6, 0x00b8}, // ¶ · ¸
	{0x00bb, 0x00bb}, // »
	{0x00bf, 0x00bf}, // ¿
	{0x00d7, 0x00d7}, // ×
	{0x00f7, 0x00f7}, // ÷
	{0x037e, 0x037e}, // Greek question mark
	{0x0387, 0x0387}, // Greek semicolon
	{0x055d, 0x055d}, // Armenian comma
	{0x0589, 0x058a}, // Armenian full stop and hyphen
	{0x05be, 0x05be}, // Hebrew hyphen
	{0x05c0, 0x05c0}, // Hebrew paseq
	{0x05c3, 0x05c3}, // Hebrew end of verse
	{0x0609, 0x060d}, // Arabic per mille signs, comma and date separator
	{0x061b, 0x061b}, // Arabic semicolon
	{0x061d, 0x061f}, // Arabic end of text, triple dot and question mark
	{0x066a, 0x066d}, // Arabic percent sign, separators in numbers, and star
	{0x06d4, 0x06d4}, // Urdu full stop
	{0x0700, 0x070d}, // Syriac punctuation
	{0x0964, 0x0965}, // danda and double danda
	{0x0e3f, 0x0e3f}, // ฿
	{0x0e5a, 0x0e5b}, // Thai ends of sections
	{0x0f0b, 0x0f12}, // Tibetan punctuation
	{0x104a, 0x104b}, // Myanmar punctuation
	{0x10fb, 0x10fb}, // Georgian paragraph separator
	{0x1360, 0x1368}, // Ethiopic word space and punctuation
	{0x166e, 0x166e}, // Canadian syllabics full stop
	{0x1680, 0x1680}, // Ogham space
	{0x17d4, 0x17d6}, // Khmer punctuation
	{0x1800, 0x1809}, // Mongolian punctuation
	{0x2000, 0x200b}, // spaces, down to the zero-width space
	{0x2010, 0x2029}, // dashes, curly quotes, bullets, ellipsis, line and paragraph separators
	{0x202f, 0x205f}, // narrow no-break space, per mille sign, primes, ‹ › and rarer punctuation
	{0x20a0, 0x20cf}, // currency signs
	{0x2116, 0x2117}, // № ℗
	{0x2120, 0x2120}, // ℠
	{0x2122, 0x2122}, // ™
	{0x2190, 0x21ff}, // arrows
	{0x2212, 0x2219}, // minus sign, and slashes, asterisks and bullets of mathematics
	{0x2223, 0x2223}, // ∣
	{0x2236, 0x2236}, // ∶
	{0x223c, 0x223c}, // ∼
	{0x2248, 0x2248}, // ≈
	{0x2260, 0x2265}, // ≠ to ≥
	{0x22c5, 0x22c5}, // ⋅
	{0x22ee, 0x22ef}, // ⋮ ⋯
	{0x2308, 0x230b}, // ceiling and floor brackets
	{0x2329, 0x232a}, // angle brackets
	{0x2500, 0x25ff}, // lines of boxes, blocks, and the shapes that serve as bullets
	{0x275b, 0x2760}, // ornamental quotes
	{0x2768, 0x2775}, // ornamental brackets
	{0x27e6, 0x27ff}, // mathematical brackets and long arrows
	{0x2983, 0x2998}, // more mathematical brackets
	{0x2e00, 0x2e2e}, // supplemental punctuation
	{0x2e30, 0x2e5d}, // supplemental punctuation, with the longest dashes
	{0x3000, 0x3003}, // ideographic space, comma, full stop and ditto mark
	{0x3008, 0x3011}, // CJK brackets
	{0x3014, 0x301f}, // CJK brackets, wave dash and quotes
	{0x3030, 0x3030}, // wavy dash
	{0x303d, 0x303d}, // part alternation mark
	{0x30a0, 0x30a0}, // katakana double hyphen
	{0x30fb, 0x30fb}, // katakana middle dot
	{0xfd3e, 0xfd3f}, // Arabic ornate parentheses
	{0xfe10, 0xfe19}, // vertical punctuation
	{0xfe30, 0xfe6b}, // vertical and small punctuation
	{0xff01, 0xff0f}, // full-width ! to /
	{0xff1a, 0xff20}, // full-width : to @
	{0xff3b, 0xff3e}, // full-width [ to ^
	{0xff40, 0xff40}, // full-width `
	{0xff5b, 0xff65}, // full-width { to ~, and half-width CJK punctuation
	{0xffe0, 0xffee}, // full-width signs, half-width arrows and shapes
	{0xfffc, 0xfffc}, // the placeholder for an image in copied text
}

// invisibles lists the characters that UnicodeTokenizer leaves out of terms. They affect only how a word is drawn or hyphenated, so
// people who search for the word do not type them.
var invisibles = [...]runeRange{
	{0x00ad, 0x00ad},   // soft hyphen
	{0x034f, 0x034f},   // combining grapheme joiner
	{0x061c, 0x061c},   // Arabic letter mark
	{0x180b, 0x180f},   // Mongolian variation selectors and vowel separator
	{0x200c, 0x200f},   // zero-width non-joiner and joiner, marks of direction
	{0x202a, 0x202e},   // embeddings and overrides of direction
	{0x2060, 0x206f},   // word joiner, invisible operators, isolates of direction
	{0xfe00, 0xfe0f},   // variation selectors
	{0xfeff, 0xfeff},   // byte order mark
	{0xe0100, 0xe01ef}, // ideographic variation selectors
}
