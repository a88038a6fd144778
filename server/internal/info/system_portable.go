//go:build !linux || portable

package info

// systemMemory returns 0 for the resident set size of the process and for the system's total memory: both are unknown.
func systemMemory() (resident, total int64) { return 0, 0 }
