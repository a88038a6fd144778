package document

import (
	"bytes"
	"math"
	"strconv"
)

// A FloatFormat is a binary floating-point format, defined by the widths of its exponent and fraction fields in bits.
type FloatFormat struct{ exponent, fraction int }

// ParseFloatFormat returns the format that the option FPHA names: BF16, FP16, FP32 or FP64.
func ParseFloatFormat(name []byte) (_ FloatFormat, ok bool) {
	for _, ff := range []FloatFormat{bfloat16(), ieeeFormat(2), ieeeFormat(4), ieeeFormat(8)} {
		if bytes.EqualFold(name, []byte(ff.name("FP"))) {
			return ff, true
		}
	}
	return FloatFormat{}, false
}

// name returns the name of the format, such as FP32. The caller supplies the prefix for IEEE 754 formats, because Redis uses "FP" in
// options but "F" in errors.
func (ff FloatFormat) name(prefix string) string {
	if ff == bfloat16() {
		prefix = "BF"
	}
	return prefix + strconv.Itoa(1+ff.exponent+ff.fraction)
}

func bfloat16() FloatFormat { return FloatFormat{8, 7} }

// ieeeFormat returns the IEEE 754 format with the given width in bytes.
func ieeeFormat(width int) FloatFormat {
	switch width {
	case 2:
		return FloatFormat{5, 10}
	case 4:
		return FloatFormat{8, 23}
	}
	return FloatFormat{11, 52}
}

// value returns the number that bits encodes in this format, or NaN if that number is not finite.
func (ff FloatFormat) value(bits uint64) float64 {
	infinite := 1<<ff.exponent - 1 // the exponent field of infinity and NaN; half of it is the bias
	exponent := int(bits>>ff.fraction) & infinite
	fraction := bits & (1<<ff.fraction - 1)
	if exponent == infinite {
		return math.NaN()
	}
	if exponent > 0 {
		fraction |= 1 << ff.fraction
	}
	f := math.Ldexp(float64(fraction), max(exponent, 1)-infinite/2-ff.fraction)
	if bits>>(ff.exponent+ff.fraction) != 0 {
		return -f
	}
	return f
}

// shortest is like value, but for an element of a typed array, which is an array whose numbers Redis stores in one fixed format. Redis
// shows such an element with the fewest digits that distinguish it from its neighbours in the format: 0.3, not 0.30000001192092896. Clients
// should see the same here.
func (ff FloatFormat) shortest(bits uint64, m Meter) float64 {
	f := ff.value(bits)
	rounded := func(decimals int) float64 {
		m.Spend(2 * workFloat)
		var digits [32]byte
		r, _ := strconv.ParseFloat(string(strconv.AppendFloat(digits[:0], f, 'e', decimals, 32)), 64) // our own digits always parse
		return r
	}
	switch {
	case ff == ieeeFormat(4):
		return rounded(-1)
	case ff == ieeeFormat(8) || f == math.Trunc(f) || math.IsNaN(f):
		return f
	}
	for decimals := range 5 {
		if r := rounded(decimals); ff.nearest(r) == bits {
			return r
		}
	}
	return f
}

// nearest returns the bits of the number in this format that is nearest to f. It returns the bits of infinity if f is too large.
func (ff FloatFormat) nearest(f float64) uint64 {
	sign := math.Float64bits(f) >> 63 << (ff.exponent + ff.fraction)
	infinite := 1<<ff.exponent - 1
	if f == 0 {
		return sign
	}
	exponent := max(1, math.Ilogb(f)+infinite/2)
	significand := uint64(math.RoundToEven(math.Ldexp(math.Abs(f), ff.fraction+infinite/2-exponent)))
	magnitude := uint64(exponent-1)<<ff.fraction + significand // the significand's leading bit adds 1 to the exponent
	return sign | min(magnitude, uint64(infinite)<<ff.fraction)
}

// Round returns a copy of n in which the leading numbers of each array are rounded to the format ff. Those are the numbers that Redis would
// store in a typed array.
func (ed Editor) Round(n Node, ff FloatFormat) (Node, error) {
	b := builder{meter: ed.Meter}
	if !b.rounded(n, ff) {
		return Node{}, Error(errFloatRange + ff.name("F"))
	}
	return b.result(), nil
}

func (b *builder) rounded(n Node, ff FloatFormat) (fits bool) {
	if !n.IsContainer() {
		b.meter.Spend(n.WorkLen())
		b.run = b.appendField(n)
		return true
	}
	at := b.begin(n.tag())
	typed := n.Kind() == Array
	for e := range n.ordered {
		if n.Kind() == Object {
			b.run = b.appendField(e.name)
		}
		typed = typed && e.value.IsNumber()
		if typed {
			b.meter.Spend(e.value.WorkDecoding())
			fits = b.checkedFloat(ff.shortest(ff.nearest(e.value.Float()), b.meter)) == nil
		} else {
			fits = b.rounded(e.value, ff)
		}
		if !fits {
			return false
		}
	}
	b.end(at)
	return true
}
