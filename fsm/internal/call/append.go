package call

import "slices"

// Append is like the built-in append, but for a slice that may get millions of elements. It copies a large slice in pieces, so that the
// goroutine can be preempted between them (see package bigcopy). It also copies less often than append does, because it always doubles the
// capacity of a large slice.
func Append[T any](s []T, v T) []T {
	if len(s) == cap(s) && len(s) >= appendPiece {
		s = doubled(s)
	}
	return append(s, v)
}

// appendPiece is the number of elements that Append copies at a time.
const appendPiece = 1 << 14

func doubled[T any](s []T) []T {
	larger := make([]T, 0, 2*len(s))
	for piece := range slices.Chunk(s, appendPiece) {
		larger = appendAll(larger, piece)
	}
	return larger
}

// appendAll appends one piece. It must not be inlined, because the call is what gives the scheduler a chance to preempt the goroutine.
//
//go:noinline
func appendAll[T any](s, piece []T) []T { return append(s, piece...) }
