// Package bigcopy copies byte strings of hundreds of megabytes without stopping the process.
//
// Go cannot preempt a goroutine in the middle of copy or append. If the garbage collector needs to stop that goroutine in the meantime, all
// other goroutines have to wait too. A copy of 200 MB to new pages takes longer than the heartbeat timeout, so the leader would lose its
// leadership. The functions of this package copy in pieces instead. For small slices they behave like the built-in functions.
package bigcopy

import (
	"slices"
)

const (
	piece = 1 << 20 // bytes that are copied at a time
	spare = 4 << 10 // bytes of room after a large slice, so that a short append does not copy it again
)

// Append is append(dst, src...). src must not overlap the spare capacity of dst.
func Append[T string | []byte](dst []byte, src T) []byte {
	if len(dst)+len(src) <= piece {
		return append(dst, src...)
	}
	return appendPieces(Grow(dst, len(src)), src)
}

// Grow is slices.Grow: it returns b with room for n more bytes. The spare capacity contains arbitrary bytes.
func Grow(b []byte, n int) []byte {
	if n <= cap(b)-len(b) || len(b)+n <= piece {
		return slices.Grow(b, n)
	}
	return appendPieces(Reserve(len(b)+max(n, len(b)/2)+spare), b)
}

// appendPieces appends to a slice that has enough room.
func appendPieces[T string | []byte](dst []byte, src T) []byte {
	for len(src) > 0 {
		n := min(len(src), piece)
		dst, src = appendPiece(dst, src[:n]), src[n:]
	}
	return dst
}

// appendPiece is not inlined, because the goroutine can be preempted at the beginning of a call.
//
//go:noinline
func appendPiece[T string | []byte](dst []byte, src T) []byte { return append(dst, src...) }

// Clone is slices.Clone.
func Clone[B ~[]byte](b B) B {
	if len(b) <= piece {
		return slices.Clone(b)
	}
	return appendPieces(Reserve(len(b)), []byte(b))
}

// Replace is slices.Replace(b, from, to, v...). A large result is a new slice, unless it fits in b's capacity and at most 1 MiB has to be
// copied. v must not overlap b.
func Replace(b []byte, from, to int, v []byte) []byte {
	size := len(b) - (to - from) + len(v)
	if size <= piece || (size <= cap(b) && len(b)-from+len(v) <= piece) {
		return slices.Replace(b, from, to, v...)
	}
	return Append(Append(Append(Grow(nil, size), b[:from]), v), b[to:])
}

// Yield is a point at which the goroutine can be preempted, for a loop that does nothing but copy. An empty function would not do: only a
// function that calls other functions checks for preemption.
func Yield() { appendPiece(nil, "") }
