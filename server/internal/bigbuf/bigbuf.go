// Package bigbuf lets a buffer of hundreds of megabytes use about as much memory as its length, and no memory once it is no longer needed.
//
// A slice that grows by append leaves several times its size as garbage, which stays resident until long after the next collection. The
// built-in make zeroes the spare capacity, so those pages become resident too. Here the capacity stays untouched, and the pages of a large
// buffer go back to the kernel while its bytes are copied to the next one.
//
// The buffers are ordinary slices, and the garbage collector still owns them. So nothing has to be freed. But bytes that were freed or
// moved may read as zeros: only an owner that is allowed to overwrite the bytes may free or move them.
package bigbuf

import (
	"os"
	"unsafe"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

const (
	// Small is the size up to which the built-in make and append are good enough.
	Small = 1 << 20
	// Large is the size at which pages are returned to the kernel. Smaller buffers are common, and reusing their pages is faster.
	Large = 16 << 20

	step  = 4 << 20 // bytes that are freed at a time
	spare = 4 << 10 // extra bytes of capacity beyond what Grow is asked for
)

// Grow returns b with room for n more bytes. If that requires a new buffer, it frees b.
func Grow(b []byte, n int) []byte {
	if n <= cap(b)-len(b) {
		return b
	}
	return Move(bigcopy.Reserve(len(b)+max(n, len(b))+spare), b)
}

// Move appends src to dst, and frees src. They must not overlap.
func Move(dst, src []byte) []byte {
	dst = Grow(dst, len(src))
	if len(src) < Large {
		return bigcopy.Append(dst, src)
	}
	for len(src) > 0 {
		n := min(len(src), toPage(src)+step)
		dst = bigcopy.Append(dst, src[:n])
		freePages(src[:n])
		src = src[n:]
	}
	return dst
}

// Free gives the memory of b back to the kernel if b has at least Large bytes. It does not change any byte outside b.
func Free(b []byte) {
	if len(b) >= Large {
		freePages(b)
	}
}

// FreeBefore frees the part of b that precedes suffix, if that part has at least Large bytes. It returns the part of b that it has not
// freed.
func FreeBefore(b, suffix []byte) []byte {
	if len(b)-len(suffix) < Large {
		return b
	}
	freePages(b[:len(b)-len(suffix)])
	return suffix
}

// freePages frees the pages that lie within b. It makes several short system calls, because the process cannot map memory while such a call
// runs.
func freePages(b []byte) {
	b = b[min(len(b), toPage(b)):]
	b = b[:len(b)-len(b)%os.Getpagesize()]
	for len(b) > 0 {
		n := min(len(b), step)
		discard(b[:n])
		b = b[n:]
	}
}

// toPage returns the distance from the start of b to the next page boundary.
func toPage(b []byte) int {
	return int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % uintptr(os.Getpagesize()))
}
