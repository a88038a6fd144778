// Package seeded names the mistakes that the server can make on purpose, to show that tests find them. That takes a build with the
// tag seededbug. In every other build Bug is the constant "", and the compiler removes the code that compares it with another value.
package seeded

// The values of Bug.
const (
	// LastKeys: the keys that have changed between the last round and Freeze are not sent.
	LastKeys = "last-keys"
	// Retake: a leader that finds slots given takes them back, and asks neither the map nor the target.
	Retake = "retake-unasked"
	// Drop: a leader that finds slots given assumes that the target has them, and deletes their keys.
	Drop = "drop-unasked"
	// RepeatUncertain: the router repeats a write whose outcome is unknown.
	RepeatUncertain = "repeat-uncertain"
)
