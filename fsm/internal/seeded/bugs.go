// Package seeded names the bugs that can be built into the state machine on purpose, to show that tests find them. They require the
// build tag seededbug. In every other build Bug is the constant "", and the compiler removes the code that compares it with another
// value.
package seeded

// EarlyTokenExpiry is a bug in which expired tokens are removed only by entries at which some deadline is due, instead of by every entry. A
// node that has loaded a snapshot while slots were paused sees deadlines that the other nodes have set aside, so it removes tokens earlier
// than they do.
const EarlyTokenExpiry = "early-token-expiry"

// Bugs in the protocol of cross-group transactions (package agreement).
const (
	// EarlyRun runs a transaction once its timestamp is final, without waiting until the other groups have placed it there.
	EarlyRun = "early-run"
	// IgnoredPredecessors reports a placement as if all predecessors of the transaction were stable.
	IgnoredPredecessors = "ignored-predecessors"
	// EarlyCheck checks the watched keys of a transaction although a predecessor has yet to write them.
	EarlyCheck = "early-check"
)

// UnkeptReplies is a bug in which members keep no replies to relayed writes. A write whose member has failed is then applied again.
const UnkeptReplies = "unkept-replies"

// NoRollback is a bug in which a script or transaction keeps its writes although a limit has stopped it.
const NoRollback = "no-rollback"

// SharedTime is a bug in which all scripts of a millisecond get the same TIME.
const SharedTime = "shared-time"
