// Package seeded names the mistakes that backups can make on purpose, to show that tests find them. That requires a build with the seededbug
// tag. In every other build Bug is the constant "", and the compiler removes the code that compares it with another value.
package seeded

// The values of Bug.
const (
	// SkipAtTakeover: a new leader uploads only the entries that it applies from then on, and takes no base backup to close the gap.
	SkipAtTakeover = "skip-at-takeover"
)
