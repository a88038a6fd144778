package lettercase

import "unicode/utf8"

// Fold returns the same letter for all letters that differ from r only in case.
func Fold(r rune) rune {
	if r >= utf8.RuneSelf {
		if folded, ok := foldExceptions[r]; ok {
			return folded
		}
	}
	return Lower(r)
}

// EqualFold is like strings.EqualFold.
func EqualFold(a, b string) bool {
	for a != "" && b != "" {
		x, sizeA := utf8.DecodeRuneInString(a)
		y, sizeB := utf8.DecodeRuneInString(b)
		if Fold(x) != Fold(y) {
			return false
		}
		a, b = a[sizeA:], b[sizeB:]
	}
	return a == b
}

// foldExceptions lists the letters that do not fold to their lower case. The Turkish İ has no other case. The rest are second forms of a
// lower-case letter, such as the final sigma.
var foldExceptions = map[rune]rune{
	0x00B5: 0x03BC, 0x0130: 0x0130, 0x017F: 0x0073, 0x0345: 0x03B9, 0x03C2: 0x03C3, 0x03D0: 0x03B2, 0x03D1: 0x03B8, 0x03D5: 0x03C6,
	0x03D6: 0x03C0, 0x03F0: 0x03BA, 0x03F1: 0x03C1, 0x03F5: 0x03B5, 0x1C80: 0x0432, 0x1C81: 0x0434, 0x1C82: 0x043E, 0x1C83: 0x0441,
	0x1C84: 0x0442, 0x1C85: 0x0442, 0x1C86: 0x044A, 0x1C87: 0x0463, 0x1C88: 0xA64B, 0x1E9B: 0x1E61, 0x1FBE: 0x03B9,
}
