// Package seeded names the bugs that can be built into the state machine on purpose, to show that tests find them. They require the
// build tag seededbug. In every other build Bug is the constant "", and the compiler removes the code that compares it with another
// value.
package seeded

// EarlyTokenExpiry is a bug in which expired tokens are removed only when a deadline is due. That happens earlier in a copy that
// has loaded a snapshot while slots were paused.
const EarlyTokenExpiry = "early-token-expiry"
