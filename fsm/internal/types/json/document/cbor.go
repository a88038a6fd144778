package document

import "math"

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
	width    int // size of the argument in bytes; 0 if it is stored in the first byte
	argument uint64
}

// A cborParser reads the subset of CBOR that Redis writes: the values of JSON with definite lengths, and the typed arrays of RFC 8746.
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
	// The top three bits hold the major type. The low five hold the argument itself (0 to 23), or select its width (24 to 27).
	b, ok := p.take(1)
	if !ok || b[0]&31 > 27 {
		return h, false
	}
	h.major = b[0] >> 5
	h.argument = uint64(b[0] & 31)
	if h.argument >= 24 {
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
		if tag == tagObject {
			hasName := len(p.rest) > 0 && p.rest[0]>>5 == cborText
			if !hasName {
				return errMalformed
			}
			if err := p.value(nesting); err != nil {
				return errMalformed
			}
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
	float                FloatFormat // zero for integers
}

// elementTypeOf decodes the tag of a typed array. From high to low, its bits are 010, one bit each for float, signed and little-endian, and
// two bits for the width.
func elementTypeOf(tag uint64) (t elementType, ok bool) {
	const first, last, tagBFloat16 = 64, 86, 0x10000
	if tag == tagBFloat16 {
		return elementType{width: 2, littleEndian: true, float: bfloat16()}, true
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
		u := unsignedOf(data[:t.width], t.littleEndian)
		spareBits := 64 - 8*t.width
		switch {
		case t.float != FloatFormat{}:
			if err := p.checkedFloat(t.float.shortest(u, p.meter)); err != nil {
				return err
			}
		case t.signed:
			p.int(int64(u) << spareBits >> spareBits) // extend the sign
		default:
			p.uint(u)
		}
	}
	p.end(at)
	return nil
}
