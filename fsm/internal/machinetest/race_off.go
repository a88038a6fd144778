//go:build !race

package machinetest

// RaceDetector reports whether the tests run with the race detector.
const RaceDetector = false
