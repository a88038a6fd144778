//go:build !seededbug

package seeded

// Bug names the seeded bug that is switched on. Without the tag seededbug it is always empty.
const Bug = ""
