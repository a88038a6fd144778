package text

import (
	"math"
	"strconv"
	"strings"
)

// maxNumber is the length in bytes of the longest text that ParseNumber accepts.
const maxNumber = 1024

// ParseNumber parses a decimal number or an infinity. It rejects NaN, and returns 0 for -0.
func ParseNumber(s string) (float64, bool) {
	if len(s) > maxNumber || strings.ContainsAny(s, "_xX") {
		return 0, false
	}
	x, err := strconv.ParseFloat(s, 64)
	if x == 0 {
		return 0, err == nil
	}
	return x, err == nil && !math.IsNaN(x)
}

// FormatNumber returns the shortest text that ParseNumber parses as x.
func FormatNumber(x float64) string { return strconv.FormatFloat(x, 'g', -1, 64) }
