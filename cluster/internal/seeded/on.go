//go:build seededbug

package seeded

import "os"

// Bug names the seeded bug that is switched on.
var Bug = os.Getenv("REDRAFT_SEEDED_BUG")
