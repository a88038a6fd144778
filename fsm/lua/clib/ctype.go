package clib

import "strings"

// IsDigit reports whether c is a decimal digit.
func IsDigit(c byte) bool { return '0' <= c && c <= '9' }

// IsHexDigit reports whether c is a hexadecimal digit.
func IsHexDigit(c byte) bool { return IsDigit(c) || ('a' <= c|0x20 && c|0x20 <= 'f') }

// IsAlnum reports whether c is an ASCII letter or a digit.
func IsAlnum(c byte) bool { return IsDigit(c) || ('a' <= c|0x20 && c|0x20 <= 'z') }

// IsAlpha reports whether c is an ASCII letter.
func IsAlpha(c byte) bool { return 'a' <= ToLower(c) && ToLower(c) <= 'z' }

// ToLower converts an ASCII letter to lower case.
func ToLower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}

// ToUpper converts an ASCII letter to upper case.
func ToUpper(c byte) byte {
	if 'a' <= c && c <= 'z' {
		return c + 'A' - 'a'
	}
	return c
}

// SkipSpace returns the number of bytes of white space at the beginning of s.
func SkipSpace(s string) int {
	n := 0
	for n < len(s) && (s[n] == ' ' || ('\t' <= s[n] && s[n] <= '\r')) {
		n++
	}
	return n
}

// HasPrefixFold reports whether s begins with prefix, ignoring case.
func HasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// UntilNUL returns s up to the first zero byte, where strings end in C.
func UntilNUL(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s
}
