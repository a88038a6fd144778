package bigcopy

import (
	"strings"
	"unsafe"
)

// Reserve returns an empty slice with room for n bytes. Unlike make, it does not clear that room, so it returns immediately, and pages take
// memory only when they are written. The room contains arbitrary bytes: the caller must write them before it reads them.
func Reserve(n int) []byte {
	if n <= piece {
		return make([]byte, 0, n)
	}
	var b strings.Builder // the only way to get uncleared memory from the standard library
	b.Grow(n)
	b.WriteByte(0)
	return unsafe.Slice(unsafe.StringData(b.String()), n)[:0]
}

// String is string(b).
func String(b []byte) string {
	if len(b) <= piece {
		return string(b)
	}
	return longString(b)
}

// longString is a separate function so that String is inlined, and a short result can stay on the stack.
//
//go:noinline
func longString(b []byte) string {
	return unsafe.String(unsafe.SliceData(appendPieces(Reserve(len(b)), b)), len(b))
}

// Concat joins strings as the operator + does.
func Concat(parts ...string) string {
	var b []byte
	for _, p := range parts {
		b = Append(b, p)
	}
	return unsafe.String(unsafe.SliceData(b), len(b))
}
