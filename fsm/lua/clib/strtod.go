package clib

import (
	"math"
	"strconv"
)

// Strtod reads the longest number at the beginning of s, after white space, and returns it with the number of
// bytes consumed. It consumes 0 bytes if s does not begin with a number.
func Strtod(s string) (float64, int) {
	if f, n := scanInteger(s); n > 0 {
		return f, n
	}
	start := SkipSpace(s)
	p := start
	negative := p < len(s) && s[p] == '-'
	if p < len(s) && (s[p] == '-' || s[p] == '+') {
		p++
	}
	rest := s[p:]
	f, n := scanInfNaN(rest)
	if n == 0 {
		f, n = scanHex(rest)
	}
	if n == 0 {
		f, n = scanDecimal(rest)
	}
	if n == 0 {
		return 0, 0
	}
	if negative {
		f = math.Copysign(f, -1)
	}
	return f, p + n
}

// scanInteger is the fast path for the most common numbers: at most 15 digits that are not followed by a byte that could continue the
// number. It returns a length of 0 for anything else.
func scanInteger(s string) (float64, int) {
	n, value := 0, int64(0)
	for ; n < min(len(s), 15) && IsDigit(s[n]); n++ {
		value = 10*value + int64(s[n]-'0')
	}
	if n < len(s) && (s[n] == '.' || IsAlnum(s[n])) {
		return 0, 0
	}
	return float64(value), n
}

// scanInfNaN reads inf, infinity, nan or nan(…), ignoring case.
func scanInfNaN(s string) (float64, int) {
	switch {
	case HasPrefixFold(s, "infinity"):
		return math.Inf(1), len("infinity")
	case HasPrefixFold(s, "inf"):
		return math.Inf(1), len("inf")
	case !HasPrefixFold(s, "nan"):
		return 0, 0
	}
	n := len("nan")
	if n < len(s) && s[n] == '(' {
		end := n + 1
		for end < len(s) && (IsAlnum(s[end]) || s[end] == '_') {
			end++
		}
		if end < len(s) && s[end] == ')' {
			n = end + 1
		}
	}
	return math.Float64frombits(0x7ff8 << 48), n
}

// scanHex reads a hexadecimal number: 0x, digits with or without a point, and an optional binary exponent.
func scanHex(s string) (float64, int) {
	if len(s) < 3 || s[0] != '0' || s[1]|0x20 != 'x' {
		return 0, 0
	}
	n := 2 + scanDigits(s[2:], IsHexDigit)
	if n == 2 {
		return 0, 0
	}
	if e := scanExponent(s[n:], 'p'); e > 0 {
		f, _ := strconv.ParseFloat(s[:n+e], 64) // out of range gives the infinity or zero that C gives
		return f, n + e
	}
	f, _ := strconv.ParseFloat(s[:n]+"p0", 64)
	return f, n
}

// scanDecimal reads a decimal number: digits with or without a point, and an optional exponent.
func scanDecimal(s string) (float64, int) {
	n := scanDigits(s, IsDigit)
	if n == 0 {
		return 0, 0
	}
	n += scanExponent(s[n:], 'e')
	f, _ := strconv.ParseFloat(s[:n], 64)
	return f, n
}

// scanDigits returns the length of a sequence of digits with at most one point. It is 0 if there is no digit.
func scanDigits(s string, digit func(byte) bool) int {
	n, digits, point := 0, 0, false
	for ; n < len(s); n++ {
		if digit(s[n]) {
			digits++
		} else if s[n] == '.' && !point {
			point = true
		} else {
			break
		}
	}
	if digits == 0 {
		return 0
	}
	return n
}

// scanExponent returns the length of an exponent: a letter, an optional sign, and digits.
func scanExponent(s string, letter byte) int {
	if len(s) < 2 || s[0]|0x20 != letter {
		return 0
	}
	n := 1
	if s[n] == '-' || s[n] == '+' {
		n++
	}
	first := n
	for n < len(s) && IsDigit(s[n]) {
		n++
	}
	if n == first {
		return 0
	}
	return n
}
