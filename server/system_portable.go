//go:build !linux || portable

package server

// peerHasClosed reports false: without POLLRDHUP, only reading up to the end of the input finds it.
func peerHasClosed(int) bool { return false }

// systemMemory returns 0 for the resident set size of the process and for the memory of the computer: both are unknown.
func systemMemory() (resident, total int64) { return 0, 0 }
