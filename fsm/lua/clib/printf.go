package clib

import (
	"math"
	"strconv"
	"strings"
)

// Conversion is a conversion specification of printf such as "%-8.3f": its flags, minimum width, precision, and
// conversion character. Precision is -1 if there is none.
type Conversion struct {
	Minus, Plus, Space, Alternate, Zero bool
	Width                               int
	Precision                           int
	Letter                              byte
}

// Pad formats a string: it adds spaces up to the width.
func (d Conversion) Pad(s string) string {
	fill := strings.Repeat(" ", max(0, d.Width-len(s)))
	if d.Minus {
		return s + fill
	}
	return fill + s
}

// padNumber pads a number to the width with spaces or, if zeroPad is set and the number is right-aligned, with zeros. prefix is the sign or
// "0x", which comes before the zeros.
func (d Conversion) padNumber(prefix, digits string, zeroPad bool) string {
	if zeroPad && !d.Minus {
		digits = strings.Repeat("0", max(0, d.Width-len(prefix)-len(digits))) + digits
	}
	return d.Pad(prefix + digits)
}

// sign returns the sign to print before a number, taking the flags into account.
func (d Conversion) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case d.Plus:
		return "+"
	case d.Space:
		return " "
	}
	return ""
}

// Int formats an integer for the conversions d and i.
func (d Conversion) Int(n int64) string {
	magnitude := uint64(n)
	if n < 0 {
		magnitude = -magnitude
	}
	return d.padNumber(d.sign(n < 0), d.minDigits(strconv.FormatUint(magnitude, 10)), d.Zero && d.Precision < 0)
}

// minDigits adds leading zeros up to the precision. With precision 0 the number 0 has no digits.
func (d Conversion) minDigits(digits string) string {
	if d.Precision == 0 && digits == "0" {
		return ""
	}
	return strings.Repeat("0", max(0, d.Precision-len(digits))) + digits
}

// Uint formats an unsigned integer for the conversions o, u, x and X.
func (d Conversion) Uint(n uint64) string {
	base := map[byte]int{'o': 8, 'u': 10, 'x': 16, 'X': 16}[d.Letter]
	digits := d.minDigits(strconv.FormatUint(n, base))
	prefix := ""
	switch {
	case !d.Alternate, d.Letter == 'u', n == 0 && d.Letter != 'o': // no prefix
	case d.Letter == 'o' && !strings.HasPrefix(digits, "0"):
		digits = "0" + digits
	case d.Letter != 'o':
		prefix = "0x"
	}
	if d.Letter == 'X' {
		digits = strings.ToUpper(digits)
		prefix = strings.ToUpper(prefix)
	}
	return d.padNumber(prefix, digits, d.Zero && d.Precision < 0)
}

// Float formats a double for the conversions e, E, f, g and G.
func (d Conversion) Float(f float64) string {
	negative := math.Signbit(f)
	if math.IsNaN(f) || math.IsInf(f, 0) {
		word := "inf"
		if math.IsNaN(f) {
			word = "nan"
			negative = true // as in FormatG
		}
		if d.Letter < 'a' {
			word = strings.ToUpper(word)
		}
		return d.padNumber(d.sign(negative), word, false)
	}
	precision := d.Precision
	if precision < 0 {
		precision = 6
	}
	var digits string
	if ToLower(d.Letter) == 'g' {
		digits = formatAlternateG(math.Abs(f), max(1, precision), d.Alternate)
	} else {
		digits = strconv.FormatFloat(math.Abs(f), ToLower(d.Letter), precision, 64)
		if d.Alternate && precision == 0 {
			mantissa, exponent, hasExponent := strings.Cut(digits, "e")
			digits = mantissa + "."
			if hasExponent {
				digits += "e" + exponent
			}
		}
	}
	if d.Letter < 'a' {
		digits = strings.ToUpper(digits)
	}
	return d.padNumber(d.sign(negative), digits, d.Zero)
}

// formatAlternateG formats a non-negative number as %g or, if alternate is set, as %#g, which keeps trailing zeros.
func formatAlternateG(f float64, digits int, alternate bool) string {
	if !alternate {
		return strconv.FormatFloat(f, 'g', digits, 64)
	}
	scientific := strconv.FormatFloat(f, 'e', digits-1, 64)
	mantissa, exponent, _ := strings.Cut(scientific, "e")
	x, _ := strconv.Atoi(exponent)
	if x < -4 || x >= digits {
		if !strings.Contains(mantissa, ".") {
			mantissa += "."
		}
		return mantissa + "e" + exponent
	}
	s := strconv.FormatFloat(f, 'f', digits-1-x, 64)
	if !strings.Contains(s, ".") {
		s += "."
	}
	return s
}
