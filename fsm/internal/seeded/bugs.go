// Package seeded names the mistakes that the state machine can make on purpose, to show that tests find them. That takes a build with the
// tag seededbug. In every other build Bug is the constant "", and the compiler removes the code that compares it with another value.
package seeded

// EarlyTokenExpiry is the bug that expired tokens are removed only when a deadline is due. That happens earlier in a copy that has loaded a
// snapshot while slots were paused.
const EarlyTokenExpiry = "early-token-expiry"
