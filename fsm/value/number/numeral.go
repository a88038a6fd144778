package number

import (
	"bytes"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// numeral is a number in C's syntax, split into its parts but not yet converted.
type numeral struct {
	negative    bool
	infinite    bool   // the text is "inf" or "infinity"; the fields below are unused
	hex         bool   // digits are hexadecimal, and the exponent is a power of 2 instead of 10
	hasExponent bool   // an exponent was written
	whole       []byte // digits before the point
	fraction    []byte // digits after the point
	exponent    int    // clamped to ±maxExponent, which is far beyond the range of any format
}

const maxExponent = 1 << 20

// double returns the float64 nearest to the numeral. b is the text that the numeral was scanned from. A numeral that is too large gives
// infinity and an error.
func (n *numeral) double(b []byte) (float64, error) {
	if n.infinite {
		return n.signed(math.Inf(1)), nil
	}
	text := bigcopy.String(b)
	if n.hex && !n.hasExponent {
		text += "p0" // optional in C, required by strconv
	}
	return strconv.ParseFloat(text, 64)
}

func (n *numeral) signed(f float64) float64 {
	if n.negative {
		return -f
	}
	return f
}

// zero reports whether all digits are zeros.
func (n *numeral) zero() bool {
	return len(bytes.TrimLeft(n.whole, "0")) == 0 && len(bytes.TrimLeft(n.fraction, "0")) == 0
}

// scan splits b into the parts of a number. ok is false unless the whole of b is one number.
func scan(b []byte) (n numeral, ok bool) {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		n.negative = b[0] == '-'
		b = b[1:]
	}
	if (len(b) == 3 && bytes.EqualFold(b, []byte("inf"))) || (len(b) == 8 && bytes.EqualFold(b, []byte("infinity"))) {
		n.infinite = true
		return n, true
	}
	exponentMark := byte('e')
	if len(b) > 2 && b[0] == '0' && b[1]|0x20 == 'x' {
		n.hex = true
		exponentMark = 'p'
		b = b[2:]
	}
	n.whole, b = n.scanDigits(b)
	if len(b) > 0 && b[0] == '.' {
		n.fraction, b = n.scanDigits(b[1:])
	}
	if len(n.whole)+len(n.fraction) == 0 {
		return n, false
	}
	if len(b) > 0 && b[0]|0x20 == exponentMark {
		n.hasExponent = true
		n.exponent, b, ok = scanExponent(b[1:])
		return n, ok && len(b) == 0
	}
	return n, len(b) == 0
}

// scanDigits splits the leading digits off b.
func (n *numeral) scanDigits(b []byte) (digits, rest []byte) {
	i := 0
	for i < len(b) && (b[i]-'0' <= 9 || (n.hex && b[i]|0x20-'a' <= 5)) {
		i++
	}
	return b[:i], b[i:]
}

// scanExponent splits a leading exponent, with its sign if there is one, off b. ok is false if b does not
// begin with an exponent.
func scanExponent(b []byte) (exponent int, rest []byte, ok bool) {
	negative := false
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		negative = b[0] == '-'
		b = b[1:]
	}
	for ; len(b) > 0 && b[0]-'0' <= 9; b = b[1:] {
		exponent = min(exponent*10+int(b[0]-'0'), maxExponent)
		ok = true
	}
	if negative {
		exponent = -exponent
	}
	return exponent, b, ok
}
