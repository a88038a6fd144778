// Package kernel calculates the sums from which distances between vectors are computed. The results have the same bits on every
// CPU, except that a NaN may be any NaN.
//
// A vector is a string of little-endian numbers. Floating-point addition is not associative, so the order of operations is fixed:
//
//  1. Each element is converted to float32, which is exact. Each term is rounded before it is added: there is no fused multiply-add.
//  2. The vector is cut into blocks of 32 elements. Term i of each whole block is added to lane i.
//  3. The upper half of the lanes is added to the lower half, until one lane is left.
//  4. The terms after the last whole block are added to that lane, in order.
//
// Steps 2 and 3 use AVX2 on amd64 and NEON on arm64, unless the build tag portable is set. Vectors of Float64 follow the same steps with
// 4 lanes of float64, always in Go.
package kernel

import (
	"encoding/binary"
	"math"
)

// A Term says what is summed for two elements x and y.
type Term uint8

// The terms.
const (
	Product           Term = iota // x * y
	SquaredDifference             // (x - y)²
)

const lanes = 32

// Sum returns the sum of the terms of the vectors a and b, which must have the same length. The parameter next is the vector that a later
// call will pass as b, or empty. Sum may prefetch it into the CPU cache.
func Sum(f Format, t Term, a, b, next string) float64 {
	if len(a) != len(b) {
		panic("kernel: the vectors differ in length")
	}
	if f == Float64 {
		return sumFloat64(t, a, b)
	}
	if len(next) < len(b) {
		next = b
	}
	var sum float32
	whole := len(a) &^ (lanes*f.Size() - 1)
	if whole > 0 {
		sum = sumBlocks(f, t, a[:whole], b, next)
	}
	if whole < len(a) {
		var x, y [lanes]float32
		f.widen(&x, a[whole:])
		for i := range f.widen(&y, b[whole:]) {
			sum += term(t, x[i], y[i])
		}
	}
	return float64(sum)
}

// Prefetch begins to load both ends of a vector into the CPU cache, which also loads the addresses of their pages into the TLB. It does not
// wait.
func Prefetch(vector string) { prefetch(vector) }

// term returns one term. The conversion keeps the compiler from fusing the multiplication with the caller's addition.
func term[F float32 | float64](t Term, x, y F) F {
	if t == SquaredDifference {
		x -= y
		y = x
	}
	return F(x * y)
}

// sumBlocksPortable performs steps 2 and 3 of the package comment. a must consist of whole blocks, and b must be at least as long.
func sumBlocksPortable(f Format, t Term, a, b string) float32 {
	var sums, x, y [lanes]float32
	for size := lanes * f.Size(); len(a) > 0; a, b = a[size:], b[size:] {
		f.widen(&x, a[:size])
		f.widen(&y, b[:size])
		for i := range lanes {
			sums[i] += term(t, x[i], y[i])
		}
	}
	for half := lanes / 2; half > 0; half /= 2 {
		for i := range half {
			sums[i] += sums[half+i]
		}
	}
	return sums[0]
}

func sumFloat64(t Term, a, b string) float64 {
	var s0, s1, s2, s3 float64
	for ; len(a) >= 32 && len(b) >= 32; a, b = a[32:], b[32:] {
		s0 += term(t, float64At(a[:8]), float64At(b[:8]))
		s1 += term(t, float64At(a[8:16]), float64At(b[8:16]))
		s2 += term(t, float64At(a[16:24]), float64At(b[16:24]))
		s3 += term(t, float64At(a[24:32]), float64At(b[24:32]))
	}
	sum := (s0 + s2) + (s1 + s3)
	for ; len(a) > 0; a, b = a[8:], b[8:] {
		sum += term(t, float64At(a), float64At(b))
	}
	return sum
}

func float64At(s string) float64 { return math.Float64frombits(binary.LittleEndian.Uint64([]byte(s))) }
