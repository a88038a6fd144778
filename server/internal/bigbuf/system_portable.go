//go:build !linux || portable

package bigbuf

// discard leaves the pages to the garbage collector.
func discard([]byte) {}
