package vector

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/vector/kernel"
)

// A Vector is an immutable list of numbers. It may be used only with the Options that made it. Vectors with the same bytes are ==.
type Vector struct {
	blob   string
	square float64 // the inner product with itself; +Inf in place of NaN
}

// FromBlob returns the vector whose elements are in b, in little-endian order. It copies b, and fails if b does not have BlobSize bytes.
func (o Options) FromBlob(b []byte) (Vector, error) {
	if len(b) != o.BlobSize() {
		return Vector{}, errBlobSize(len(b), o.BlobSize())
	}
	format := kernel.Format(o.Element)
	blob := string(b)
	v := Vector{blob, nanToInf(kernel.Sum(format, kernel.Product, blob, blob, ""))}
	if o.Compressed {
		v = compress(v, format)
	}
	return v, nil
}

// FromNumbers returns the vector with the given elements, rounded to the element type. There must be exactly Dim numbers. Int8 and Uint8
// accept only values that they can represent.
func (o Options) FromNumbers(numbers []float64) (Vector, error) {
	if len(numbers) != o.Dim {
		return Vector{}, errLength(len(numbers), o.Dim)
	}
	blob := make([]byte, 0, o.BlobSize())
	for i, x := range numbers {
		var ok bool
		blob, ok = kernel.Format(o.Element).Append(blob, x)
		if !ok {
			return Vector{}, errElement(i)
		}
	}
	return o.FromBlob(blob)
}

// finite reports whether v has a finite Euclidean length. It is false if an element is NaN or infinite, or if the sum of the squares
// overflows.
func (v Vector) finite() bool { return v.square <= math.MaxFloat64 }

func compareVectors(a, b Vector) int { return strings.Compare(a.blob, b.blob) }

// distinct returns a sorted copy of vectors without duplicates.
func distinct(vectors []Vector) []Vector {
	return slices.Compact(slices.SortedFunc(slices.Values(vectors), compareVectors))
}

// A space measures distances.
type space struct {
	format     kernel.Format
	metric     Metric
	compressed bool
	bits       int   // number of elements if each is one bit, or else 0
	work       int64 // work of one distance, including fetching the vector from main memory
}

// The work of one distance is workCall, and a unit for every bytesPerUnit of a vector.
const workCall, bytesPerUnit = 3, 256

func newSpace(o Options) space {
	widened := max(o.BlobSize(), 4*o.Dim)
	return space{format: kernel.Format(o.Element), metric: o.Metric, compressed: o.Compressed, work: workCall + int64(widened/bytesPerUnit)}
}

// newBitSpace returns the space of the encoding Bits.
func newBitSpace(dim int) space {
	return space{bits: dim, work: workCall + int64(2*Bits.Size(dim)/bytesPerUnit)}
}

// distance returns the distance between a and b. It is never NaN: a distance that cannot be calculated is +Inf. Meanwhile it prefetches
// nextBlob, which may be empty, into the CPU cache.
func (s space) distance(a, b Vector, nextBlob string) float64 {
	switch {
	case s.bits > 0:
		return s.round(float64(2*kernel.DifferingBits(a.blob, b.blob)) / float64(s.bits))
	case s.metric == L2 && !s.compressed: // this may be finite even though the squares of a and b overflow
		return nanToInf(kernel.Sum(s.format, kernel.SquaredDifference, a.blob, b.blob, nextBlob))
	case !a.finite() || !b.finite():
		return math.Inf(1)
	case s.metric == IP:
		return nanToInf(s.round(1 - s.product(a, b, nextBlob)))
	case s.metric == Cosine:
		return nanToInf(s.round(1 - s.round(cosine(s.product(a, b, nextBlob), a.square, b.square))))
	}
	return s.round(max(0, a.square+b.square-float64(2*s.product(a, b, nextBlob))))
}

func (s space) product(a, b Vector, nextBlob string) float64 {
	if s.compressed {
		return compressedProduct(a, b, nextBlob)
	}
	return kernel.Sum(s.format, kernel.Product, a.blob, b.blob, nextBlob)
}

// covers reports whether via is nearer to v than the given distance. Except with the metric IP, it is also true if their distance is 0.
func (s space) covers(via, v Vector, distance float64) bool {
	d := s.distance(v, via, "")
	if s.metric != IP {
		return d < distance || d == 0
	}
	// By the inner product, the longest vector would cover nearly all others. So scale via down to the length of v.
	if via.square > v.square {
		d = 1 - float64((1-d)*math.Sqrt(v.square/via.square))
	}
	return d < distance
}

// cosine returns the cosine of two vectors from their inner product and their squared lengths. For equal vectors it is exactly 1.
func cosine(product, squareA, squareB float64) float64 {
	if squareA == 0 || squareB == 0 {
		return 0
	}
	lengths := squareA
	if squareA != squareB {
		lengths = math.Sqrt(squareA) * math.Sqrt(squareB)
	}
	return max(-1, min(1, product/lengths))
}

// round returns x in the precision of distances, which is float32 unless the elements are Float64.
func (s space) round(x float64) float64 {
	if s.format == kernel.Float64 {
		return x
	}
	return float64(float32(x))
}

// nanToInf replaces NaN with +Inf, because NaN is unordered and its bits depend on the CPU.
func nanToInf(x float64) float64 {
	if math.IsNaN(x) {
		return math.Inf(1)
	}
	return x
}
