//go:build seededbug

package seeded

import "os"

// Bug is the mistake that this process makes on purpose.
var Bug = os.Getenv("REDRAFT_SEEDED_BUG")
