package vector

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/search/vector/kernel"
)

// The blob of a compressed vector is a float64 scale followed by an int8 for each element. An element's value is its int8 times the scale.
// Each vector has its own scale, so no training on the data is needed, and nothing goes stale when the data changes.
const scaleSize = 8

// compress returns v with each element rounded to a multiple of 1/127 of the largest magnitude.
func compress(v Vector, f kernel.Format) Vector {
	elements := f.Elements(v.blob)
	blob := make([]byte, scaleSize+len(elements))
	var largest float64
	for _, x := range elements {
		largest = max(largest, math.Abs(float64(x)))
	}
	switch {
	case !v.finite():
		binary.LittleEndian.PutUint64(blob, math.Float64bits(math.Inf(1)))
	case largest > 0:
		scale := largest / math.MaxInt8
		binary.LittleEndian.PutUint64(blob, math.Float64bits(scale))
		for i, x := range elements {
			blob[scaleSize+i] = byte(int8(math.RoundToEven(float64(x) / scale)))
		}
	}
	v.blob = string(blob)
	v.square = nanToInf(compressedProduct(v, v, ""))
	return v
}

// compressedProduct returns the inner product of two compressed vectors, and prefetches nextBlob.
func compressedProduct(a, b Vector, nextBlob string) float64 {
	sum := kernel.Sum(kernel.Int8, kernel.Product, a.blob[scaleSize:], b.blob[scaleSize:], nextBlob)
	return float64(a.scale() * b.scale() * sum)
}

func (v Vector) scale() float64 {
	return math.Float64frombits(binary.LittleEndian.Uint64([]byte(v.blob[:scaleSize])))
}
