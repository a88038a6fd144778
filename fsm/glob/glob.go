// Package glob matches byte strings against the glob patterns of KEYS, SCAN, PSUBSCRIBE, CONFIG GET and ACL rules.
//
// A pattern consists of atoms, each of which matches exactly one byte, and stars, each of which matches any number of bytes:
//
//	?        any byte
//	[abc]    one of the listed bytes; [a-c] is a range, whose ends may be in either order; [^…] is any other byte
//	\x       the byte x without a special meaning, also inside of a class
//	x        the byte x
//	*        any number of bytes, including none
//
// Every pattern is valid. Malformed ones mean what they mean in Redis 7.0:
//
//   - A class that is not closed ends with the pattern. "[^" matches any byte, and "[" alone matches none.
//   - A backslash at the very end stands for itself.
//   - A "]" after a dash is the second bound of a range, and does not close the class.
//   - The ends of a range are compared as signed bytes, as Redis does where char is signed in C. So [\x01-\xff] is
//     reversed and contains only \xff, \x00 and \x01.
//
// The cost is at most the length of the pattern times the length of the string. When the atoms after a star do not match, only that star
// has to match more bytes. Trying an earlier star again could only lead to a later start for the same remainder of the pattern. There is no
// recursion, so the number of stars is not limited. (Redis 7.0.15 on Debian reports no match for more than a thousand.)
package glob

import "math"

// Match reports whether pattern matches the whole of s.
//
// As in Redis, the empty string is matched only by the empty pattern and by "*", not by "**". (KEYS and SCAN treat "*"
// as matching everything. In Redis, PUBLISH does not deliver a message for the channel "" to the pattern "*".)
func Match(pattern, s []byte) bool {
	ok, _ := match(pattern, s, false, math.MaxInt)
	return ok
}

// MatchWithin does what Match does and also returns its cost: the number of bytes of the pattern that were
// compared. It gives up when the cost exceeds limit; then ok is meaningless.
func MatchWithin(pattern, s []byte, limit int) (ok bool, cost int) {
	return match(pattern, s, false, limit)
}

// MatchFold does what Match does but ignores the case of ASCII letters, except for escaped letters inside a class.
func MatchFold(pattern, s []byte) bool {
	ok, _ := match(pattern, s, true, math.MaxInt)
	return ok
}

// MatchFoldWithin does what MatchFold does, with the limit of MatchWithin.
func MatchFoldWithin(pattern, s []byte, limit int) (ok bool, cost int) {
	return match(pattern, s, true, limit)
}

func match(pattern, s []byte, fold bool, limit int) (matches bool, cost int) {
	if len(s) == 0 {
		return len(pattern) == 0 || (len(pattern) == 1 && pattern[0] == '*'), 0
	}
	p, i := 0, 0
	// The atoms after the last star begin at pattern[afterStar]. They are being compared with s[start:].
	afterStar, start := -1, 0
	for i < len(s) {
		if p < len(pattern) && pattern[p] == '*' {
			p = skipStars(pattern, p)
			if p == len(pattern) {
				return true, cost
			}
			afterStar, start = p, i
			continue
		}
		if p < len(pattern) {
			next, ok := matchAtom(pattern, p, s[i], fold)
			cost += next - p
			if ok {
				p, i = next, i+1
				continue
			}
		}
		if afterStar < 0 || cost > limit {
			return false, cost
		}
		start++
		p, i = afterStar, start
	}
	return skipStars(pattern, p) == len(pattern), cost
}

// Depth returns the number of runs of stars that are followed by an atom. Redis recurses once for each run, and limits
// the depth.
func Depth(pattern []byte) (depth int) {
	for p := 0; ; {
		atom := skipStars(pattern, p)
		if atom == len(pattern) {
			return depth
		}
		if atom > p {
			depth++
		}
		p, _ = matchAtom(pattern, atom, 0, false)
	}
}

// skipStars returns the first position at or after p that is not a star.
func skipStars(pattern []byte, p int) int {
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p
}

// matchAtom compares c with the atom at pattern[p], which is not a star. It returns the position after the atom, and whether it matches.
func matchAtom(pattern []byte, p int, c byte, fold bool) (next int, ok bool) {
	switch pattern[p] {
	case '?':
		return p + 1, true
	case '[':
		return matchClass(pattern, p+1, c, fold)
	case '\\':
		if p+1 < len(pattern) {
			p++
		}
	}
	return p + 1, equalByte(pattern[p], c, fold)
}

// matchClass compares c with the class whose content begins at pattern[p]. It returns the position after the
// class.
func matchClass(pattern []byte, p int, c byte, fold bool) (next int, ok bool) {
	negated := p < len(pattern) && pattern[p] == '^'
	if negated {
		p++
	}
	found := false
	for p < len(pattern) && pattern[p] != ']' {
		left := len(pattern) - p
		switch {
		case pattern[p] == '\\' && left >= 2:
			found = found || pattern[p+1] == c
			p += 2
		case left >= 3 && pattern[p+1] == '-':
			found = found || inRange(pattern[p], pattern[p+2], c, fold)
			p += 3
		default:
			found = found || equalByte(pattern[p], c, fold)
			p++
		}
	}
	if p < len(pattern) {
		p++
	}
	return p, found != negated
}

// inRange reports whether c lies between two bounds, which may be in either order. The bounds are sorted before they are converted to lower
// case, so case folding can make the range empty.
func inRange(a, b, c byte, fold bool) bool {
	low, high := int8(a), int8(b)
	if low > high {
		low, high = high, low
	}
	if fold {
		low = int8(lower(byte(low)))
		high = int8(lower(byte(high)))
		c = lower(c)
	}
	return low <= int8(c) && int8(c) <= high
}

func equalByte(a, b byte, fold bool) bool {
	return a == b || (fold && lower(a) == lower(b))
}

// lower converts an ASCII letter to lower case.
func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + ('a' - 'A')
	}
	return c
}
