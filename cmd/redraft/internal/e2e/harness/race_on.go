//go:build race

package harness

// RaceDetector reports whether the tests, and the nodes that they start, run under the race detector.
const RaceDetector = true
