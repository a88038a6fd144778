//go:build !seededbug

package seeded

// Bug is the mistake that this process makes on purpose: none.
const Bug = ""
