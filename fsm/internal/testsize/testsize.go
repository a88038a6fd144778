// Package testsize chooses between the short and the long form of a test, limits its time, and sizes its heap. Only tests may import it.
package testsize

import "os"

// Of returns nightly if REDRAFT_NIGHTLY is 1, and short otherwise.
func Of[T any](short, nightly T) T {
	if os.Getenv("REDRAFT_NIGHTLY") == "1" {
		return nightly
	}
	return short
}
