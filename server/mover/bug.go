package mover

// A build with the tag seededbug makes one of these mistakes on purpose, to test that the fault harness finds it. In every other
// build bug is the constant "", and the compiler removes the code that compares it with another value.
const (
	// bugLastKeys: the keys that have changed between the last round and Freeze are not sent.
	bugLastKeys = "last-keys"
	// bugRetake: a leader that finds slots given takes them back, and asks neither the map nor the target.
	bugRetake = "retake-unasked"
	// bugDrop: a leader that finds slots given assumes that the target has them, and deletes their keys.
	bugDrop = "drop-unasked"
)
