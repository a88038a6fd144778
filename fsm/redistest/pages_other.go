//go:build !linux

package redistest

// UseHugePages does nothing on this system.
func UseHugePages(int) {}
