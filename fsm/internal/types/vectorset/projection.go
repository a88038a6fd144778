package vectorset

import (
	"math"
	"math/bits"
)

// A projection is the matrix with which REDUCE shortens vectors. It has a row for each stored dimension. A row has a little-endian float32
// for each dimension of the input. An empty row stands for zeros, and exists only while a move is filling the set.
//
// The weights are stored although fill can compute them, because a set from an RDB file brings its own.
type projection []string

// fill sets the weights that Redis gives a new set: the first rows of a Walsh-Hadamard matrix, scaled so that each has a length of 1.
func (p projection) fill(inputDim int) {
	weight := float32(1 / math.Sqrt(float64(inputDim)))
	weights := make([]float32, inputDim)
	row := make([]byte, 4*inputDim)
	for i := range p {
		for j := range weights {
			weights[j] = weight
			if bits.OnesCount(uint(i&j))%2 == 1 {
				weights[j] = -weight
			}
		}
		putFloats(row, weights)
		p[i] = string(row)
	}
}

// apply returns the product of the matrix and a vector.
func (p projection) apply(input []float32) []float32 {
	output := make([]float32, len(p))
	for i, row := range p {
		var sum float32
		for j, x := range input[:len(row)/4] {
			sum += float32(floatAt(row, j) * x)
		}
		output[i] = sum
	}
	return output
}

// workOfEncoding returns the work of projecting a vector, if the set has a projection, and of encoding it.
func (s shape) workOfEncoding() int64 {
	const weightsPerUnit, numbersPerUnit = 12, 3
	return int64(s.dim*s.inputDim/weightsPerUnit + s.dim/numbersPerUnit)
}
