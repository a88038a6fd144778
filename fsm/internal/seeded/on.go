//go:build seededbug

package seeded

import "os"

// Bug is the bug that this process has on purpose.
var Bug = os.Getenv("REDRAFT_SEEDED_BUG")
