package document

import (
	"math"
	"strconv"
)

// The major types of CBOR (RFC 8949).
const (
	cborUnsigned = iota
	cborNegative
	cborBytes
	cborText
	cborArray
	cborMap
	cborTag
	cborSimple
)

// A cborHead begins a data item.
type cborHead struct {
	major    byte
	width    int // bytes of the argument; 0 if it is a part of the first byte
	argument uint64
}

// A cborParser reads the part of CBOR that Redis writes: the values of JSON with definite lengths, and the typed arrays of RFC 8746.
type cborParser struct {
	builder
	rest []byte
}

func parseCBOR(data []byte, m Meter) (Node, error) {
	p := cborParser{builder{meter: m}, data}
	if err := p.value(0); err != nil {
		return Node{}, err
	}
	if len(p.rest) > 0 {
		return Node{}, errMalformed
	}
	return p.result(), nil
}

func (p *cborParser) take(n uint64) (b []byte, ok bool) {
	if n > uint64(len(p.rest)) {
		return nil, false
	}
	b, p.rest = p.rest[:n], p.rest[n:]
	return b, true
}

func (p *cborParser) head() (h cborHead, ok bool) {
	b, ok := p.take(1)
	if !ok || b[0]&31 > 27 {
		return h, false
	}
	if h.major, h.argument = b[0]>>5, uint64(b[0]&31); h.argument >= 24 {
		h.width = 1 << (h.argument - 24)
		b, ok = p.take(uint64(h.width))
		h.argument = unsignedOf(b, false)
	}
	return h, ok
}

func unsignedOf(b []byte, littleEndian bool) (u uint64) {
	for i := range b {
		if littleEndian {
			i = len(b) - 1 - i
		}
		u = u<<8 | uint64(b[i])
	}
	return u
}

func (p *cborParser) value(nesting int) error {
	h, ok := p.head()
	switch {
	case !ok:
		return errMalformed
	case h.major == cborUnsigned:
		p.uint(h.argument)
	case h.major == cborNegative && h.argument <= math.MaxInt64:
		p.int(-1 - int64(h.argument))
	case h.major == cborText:
		if text, ok := p.take(h.argument); ok {
			return p.checkedString(text)
		}
		return errMalformed
	case h.major == cborSimple:
		return p.simple(h)
	case nesting == MaxNesting:
		return errTooDeep
	case h.major == cborArray:
		return p.container(tagArray, h.argument, nesting+1)
	case h.major == cborMap:
		return p.container(tagObject, h.argument, nesting+1)
	case h.major == cborTag:
		return p.typedArray(h.argument)
	default:
		return errNotJSON
	}
	return nil
}

func (p *cborParser) simple(h cborHead) error {
	const cborFalse, cborTrue, cborNull = 20, 21, 22
	switch {
	case h.width >= 2:
		return p.checkedFloat(ieeeFormat(h.width).value(h.argument))
	case h.argument == cborFalse || h.argument == cborTrue:
		p.literal(boolTag(h.argument == cborTrue))
	case h.argument == cborNull:
		p.literal(tagNull)
	default:
		return errNotJSON
	}
	return nil
}

func (p *cborParser) container(tag byte, count uint64, nesting int) error {
	at := p.begin(tag)
	for range count {
		if tag == tagObject && (len(p.rest) == 0 || p.rest[0]>>5 != cborText || p.value(nesting) != nil) {
			return errMalformed
		}
		if err := p.value(nesting); err != nil {
			return err
		}
	}
	p.end(at)
	return nil
}

// An elementType describes the numbers of a typed array.
type elementType struct {
	width                int
	signed, littleEndian bool
	float                floatFormat // zero for integers
}

// elementTypeOf decodes a tag, whose bits are 010, float, signed, little endian, and two for the width.
func elementTypeOf(tag uint64) (t elementType, ok bool) {
	const first, last, bfloat16 = 64, 86, 0x10000
	if tag == bfloat16 {
		return elementType{width: 2, littleEndian: true, float: floatFormat{8, 7}}, true
	}
	t = elementType{width: 1 << (tag & 3), signed: tag&8 != 0, littleEndian: tag&4 != 0}
	if tag&16 != 0 {
		t.width *= 2
		t.float = ieeeFormat(t.width)
	}
	return t, first <= tag && tag <= last && t.width <= 8
}

func (p *cborParser) typedArray(tag uint64) error {
	t, known := elementTypeOf(tag)
	h, ok := p.head()
	data, complete := p.take(h.argument)
	if !known || !ok || !complete || h.major != cborBytes || len(data)%t.width != 0 {
		return errMalformed
	}
	at := p.begin(tagArray)
	for ; len(data) > 0; data = data[t.width:] {
		switch u, unused := unsignedOf(data[:t.width], t.littleEndian), 64-8*t.width; {
		case t.float != floatFormat{}:
			if err := p.checkedFloat(t.float.shortest(u, p.meter)); err != nil {
				return err
			}
		case t.signed:
			p.int(int64(u) << unused >> unused)
		default:
			p.uint(u)
		}
	}
	p.end(at)
	return nil
}

// A floatFormat is a binary format of floating-point numbers, given by the bits of its parts.
type floatFormat struct{ exponent, fraction int }

func ieeeFormat(width int) floatFormat {
	switch width {
	case 2:
		return floatFormat{5, 10}
	case 4:
		return floatFormat{8, 23}
	}
	return floatFormat{11, 52}
}

// value returns the number with some bits, or NaN if that is not finite.
func (ff floatFormat) value(bits uint64) float64 {
	infinite := 1<<ff.exponent - 1
	exponent, fraction := int(bits>>ff.fraction)&infinite, bits&(1<<ff.fraction-1)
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

// shortest is value for an element of a typed array. Redis shows that with the fewest digits that tell it from its neighbours in the format:
// 0.3, not 0.30000001192092896. Clients are to see the same here.
func (ff floatFormat) shortest(bits uint64, m Meter) float64 {
	f := ff.value(bits)
	rounded := func(decimals int) float64 {
		m.Spend(2 * workFloat)
		var digits [32]byte
		r, _ := strconv.ParseFloat(string(strconv.AppendFloat(digits[:0], f, 'e', decimals, 32)), 64) // the digits are our own
		return r
	}
	switch {
	case ff == ieeeFormat(4):
		return rounded(-1)
	case ff == ieeeFormat(8) || f == math.Trunc(f):
		return f
	}
	for decimals := range 5 {
		if r := rounded(decimals); math.Abs(r-f) < min(math.Abs(r-ff.value(bits-1)), math.Abs(r-ff.value(bits+1))) {
			return r
		}
	}
	return f
}
