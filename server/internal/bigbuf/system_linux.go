//go:build linux && !portable

package bigbuf

import "syscall"

// discard drops the contents of whole pages. If that fails, they stay until the garbage collector returns them.
func discard(pages []byte) { _ = syscall.Madvise(pages, syscall.MADV_DONTNEED) }
