package kernel

import (
	"encoding/binary"
	"math"
)

// A Format is the encoding of a vector's elements.
type Format uint8

// The formats.
const (
	Float32 Format = iota
	Float64
	Float16  // binary16 of IEEE 754
	BFloat16 // the upper half of a float32
	Int8
	Uint8
)

// Size returns the size of one element in bytes.
func (f Format) Size() int {
	switch f {
	case Float32:
		return 4
	case Float64:
		return 8
	case Float16, BFloat16:
		return 2
	}
	return 1
}

// Append appends x as an element. The floating-point formats round to nearest, with ties to even; the 16-bit formats round to float32
// first. Append reports false for NaN, and for a number that an integer format cannot represent.
func (f Format) Append(dst []byte, x float64) ([]byte, bool) {
	switch {
	case math.IsNaN(x):
		return dst, false
	case f == Float32:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(x))), true
	case f == Float64:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(x)), true
	case f == Float16:
		return binary.LittleEndian.AppendUint16(dst, toFloat16(float32(x))), true
	case f == BFloat16:
		// Keep the upper 16 bits, rounded to nearest even.
		bits := math.Float32bits(float32(x))
		return binary.LittleEndian.AppendUint16(dst, uint16((bits+0x7fff+bits>>16&1)>>16)), true
	case x != math.Trunc(x), f == Int8 && (x < math.MinInt8 || x > math.MaxInt8), f == Uint8 && (x < 0 || x > math.MaxUint8):
		return dst, false
	}
	return append(dst, byte(int(x))), true
}

// Elements returns the elements of a vector. The format must not be Float64.
func (f Format) Elements(vector string) []float32 {
	elements := make([]float32, 0, len(vector)/f.Size())
	var block [lanes]float32
	for at, size := 0, lanes*f.Size(); at < len(vector); at += size {
		n := f.widen(&block, vector[at:min(at+size, len(vector))])
		elements = append(elements, block[:n]...)
	}
	return elements
}

// widen converts the elements of s, at most one block, and returns their number. The format must not be Float64.
func (f Format) widen(dst *[lanes]float32, s string) (n int) {
	b := []byte(s) // not copied, because it is only read
	switch f {
	case Float32:
		for ; len(b) >= 4; n, b = n+1, b[4:] {
			dst[n] = math.Float32frombits(binary.LittleEndian.Uint32(b))
		}
	case Float16:
		for ; len(b) >= 2; n, b = n+1, b[2:] {
			dst[n] = fromFloat16(binary.LittleEndian.Uint16(b))
		}
	case BFloat16:
		for ; len(b) >= 2; n, b = n+1, b[2:] {
			dst[n] = math.Float32frombits(uint32(binary.LittleEndian.Uint16(b)) << 16)
		}
	case Int8:
		for ; n < len(b); n++ {
			dst[n] = float32(int8(b[n]))
		}
	case Uint8:
		for ; n < len(b); n++ {
			dst[n] = float32(b[n])
		}
	}
	return n
}

// A Float16 has a sign, 5 bits of exponent with a bias of 15, and 10 bits of fraction.
const (
	sign16     = 0x8000
	infinity16 = 0x7c00
	normal16   = 0x0400 // the smallest number that is not subnormal, 2⁻¹⁴
)

func fromFloat16(h uint16) float32 {
	sign := uint32(h&sign16) << 16
	rest := uint32(h &^ sign16)
	switch {
	case rest < normal16:
		rest = math.Float32bits(float32(rest) * 0x1p-24)
	case rest < infinity16:
		rest = rest<<13 + (127-15)<<23 // widen the fraction, and change the exponent's bias
	default:
		rest = rest<<13 | 0xff<<23
	}
	return math.Float32frombits(sign | rest)
}

func toFloat16(x float32) uint16 {
	sign := uint16(math.Float32bits(x)>>16) & sign16
	magnitude := math.Abs(float64(x))
	if magnitude >= 0x1p16 {
		return sign | infinity16
	}
	exponent := math.Ilogb(max(magnitude, 0x1p-14))
	significand := int(math.RoundToEven(math.Ldexp(magnitude, 10-exponent))) // its leading bit carries into the exponent
	return sign | uint16((exponent+14)<<10+significand)
}
