package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/lua/clib"
)

// formatNumber formats a number as Lua does, like "%.14g" in C.
func formatNumber(f float64) string { return clib.FormatG(f, 14) }

// parseDigits parses an integer in the given base, like strtoul in C. White space around it is ignored.
func parseDigits(s string, base int) (float64, bool) {
	s = strings.Trim(s, " \t\n\v\f\r")
	digits, negative := strings.CutPrefix(s, "-")
	if !negative {
		digits = strings.TrimPrefix(s, "+")
	}
	hasHexPrefix := len(digits) > 2 && (digits[:2] == "0x" || digits[:2] == "0X")
	if base == 16 && hasHexPrefix {
		digits = digits[2:]
	}
	n, err := strconv.ParseUint(digits, base, 64)
	malformed := err != nil && n != math.MaxUint64 // an overflow yields the maximum, as in C
	if malformed || strings.Contains(digits, "_") {
		return 0, false
	}
	if negative {
		n = -n
	}
	return float64(n), true
}

// parseNumber parses all of s as a number, as Lua 5.1 does: white space around the number is ignored, a zero byte ends the text, and
// hexadecimal numbers, infinity and NaN are accepted as in C.
func parseNumber(s string) (float64, bool) {
	if i := strings.IndexByte(s, 0); i >= 0 {
		s = s[:i]
	}
	f, n := clib.Strtod(s)
	return f, n > 0 && clib.SkipSpace(s[n:]) == len(s)-n
}
