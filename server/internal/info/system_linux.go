//go:build linux && !portable

package info

import (
	"bytes"
	"os"
	"strconv"
	"syscall"
)

// systemMemory returns the resident set size of the process and the system's total memory, in bytes; 0 if unknown.
func systemMemory() (resident, total int64) {
	if b, err := os.ReadFile("/proc/self/statm"); err == nil {
		if f := bytes.Fields(b); len(f) > 1 {
			pages, _ := strconv.ParseInt(string(f[1]), 10, 64)
			resident = pages * int64(os.Getpagesize())
		}
	}
	var info syscall.Sysinfo_t
	if syscall.Sysinfo(&info) == nil {
		total = int64(info.Totalram) * int64(info.Unit)
	}
	return resident, total
}
