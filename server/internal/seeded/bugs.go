// Package seeded names the mistakes that the server can make on purpose, to show that tests find them. That requires a build with the
// seededbug tag. In every other build Bug is the constant "", and the compiler removes the code that compares it with another value.
package seeded

// The values of Bug.
const (
	// LastKeys: the keys that changed between the last round and Freeze are not sent.
	LastKeys = "last-keys"
	// Retake: a leader that finds slots in the given stage takes them back, and asks neither the map nor the target.
	Retake = "retake-unasked"
	// Drop: a leader that finds slots in the given stage assumes that the target has them, and deletes their keys.
	Drop = "drop-unasked"
	// RepeatUncertain: the router retries a write whose outcome is unknown.
	RepeatUncertain = "repeat-uncertain"
)
