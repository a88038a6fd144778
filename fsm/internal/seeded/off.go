//go:build !seededbug

package seeded

// Bug is the bug that this build contains on purpose: none.
const Bug = ""
