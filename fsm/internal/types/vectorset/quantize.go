package vectorset

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// The arithmetic in this file rounds at the same points as Redis does on amd64, so VEMB returns the same numbers from both. The
// conversions to float32 keep the compiler from fusing operations.

// encodingName returns the name that VINFO and VEMB use.
func encodingName(e vector.Encoding) string {
	return [...]string{vector.Floats: "f32", vector.Bytes: "int8", vector.Bits: "bin"}[e]
}

// A scale has the factors that turn a stored direction back into the original vector.
type scale struct {
	length float32 // the Euclidean length; 1 for a zero vector
	peak   float32 // the magnitude in the direction that 127 stands for; 0 unless the encoding is vector.Bytes
}

// zeroScale returns the scale of a zero vector.
func zeroScale() scale { return scale{length: 1} }

// word returns the scale as all formats store it.
func (s scale) word() uint64 {
	return uint64(math.Float32bits(s.peak))<<32 | uint64(math.Float32bits(s.length))
}

// scaleOf is the inverse of word. ok is false if a factor is out of range.
func scaleOf(word uint64) (s scale, ok bool) {
	const maxPeak = 2 // a direction has a length of about 1
	s = scale{length: math.Float32frombits(uint32(word)), peak: math.Float32frombits(uint32(word >> 32))}
	return s, 0 <= s.length && s.length <= math.MaxFloat32 && 0 <= s.peak && s.peak <= maxPeak
}

// encode splits a vector with s.dim numbers into its direction and its scale. It changes the numbers. If the vector has no finite length, ok
// is false, and the results are those of a zero vector.
func (s *set) encode(numbers []float32) (v vector.Vector, sc scale, ok bool) {
	square := squaredLength(numbers)
	if finite := square <= math.MaxFloat32; !finite {
		return s.zeroVector(), zeroScale(), false
	}
	sc = zeroScale()
	if square > 0 {
		sc.length = float32(math.Sqrt(float64(square)))
	}
	for i := range numbers {
		numbers[i] /= sc.length
	}
	blob := make([]byte, s.encoding.Size(s.dim))
	switch s.encoding {
	case vector.Floats:
		putFloats(blob, numbers)
	case vector.Bytes:
		sc.peak = putBytes(blob, numbers)
	case vector.Bits:
		putBits(blob, numbers)
	}
	v, ok = s.graph.Vector(string(blob))
	return v, sc, ok
}

func (s *set) zeroVector() vector.Vector {
	v, _ := s.graph.Vector(string(make([]byte, s.encoding.Size(s.dim))))
	return v
}

// squaredLength returns the sum of the squares, which it adds in groups of four.
func squaredLength(numbers []float32) (sum float32) {
	square := func(x float32) float32 { return float32(x * x) }
	for ; len(numbers) >= 4; numbers = numbers[4:] {
		sum += square(numbers[0]) + square(numbers[1]) + square(numbers[2]) + square(numbers[3])
	}
	for _, x := range numbers {
		sum += square(x)
	}
	return sum
}

func putFloats(blob []byte, numbers []float32) {
	for i, x := range numbers {
		binary.LittleEndian.PutUint32(blob[4*i:], math.Float32bits(x))
	}
}

// floatAt returns number i of a list of little-endian float32s.
func floatAt[T string | []byte](blob T, i int) float32 {
	b := blob[4*i : 4*i+4]
	return math.Float32frombits(uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16 | uint32(b[3])<<24)
}

// putBytes rounds each number to a multiple of 1/127 of the largest magnitude, and returns that magnitude.
func putBytes(blob []byte, numbers []float32) (peak float32) {
	for _, x := range numbers {
		peak = max(peak, x, -x)
	}
	factor := math.MaxInt8 / peak
	if factor > math.MaxFloat32 { // the numbers are zero, or too small to be scaled
		return 0
	}
	for i, x := range numbers {
		blob[i] = byte(int8(math.Round(float64(float32(x * factor)))))
	}
	return peak
}

// putBits sets the bit of each positive number.
func putBits(blob []byte, numbers []float32) {
	for i, x := range numbers {
		if x > 0 {
			blob[i/8] |= 1 << (i % 8)
		}
	}
}

// component returns number i of an element's vector, as far as the encoding has kept it. With vector.Bits, that is only its sign.
func (s *set) component(e *element, i int) float32 {
	blob := s.graph.At(e.node).Blob()
	switch s.encoding {
	case vector.Floats:
		return floatAt(blob, i) * e.scale.length
	case vector.Bytes:
		return float32(float32(int8(blob[i]))*e.scale.peak) / math.MaxInt8 * e.scale.length
	}
	return float32(2*int(blob[i/8]>>(i%8)&1) - 1)
}
