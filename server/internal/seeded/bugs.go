// Package seeded names the mistakes that the server can make on purpose, to show that tests find them. That requires a build with the
// seededbug tag. In every other build Bug is the constant "", and the compiler removes the code that compares it with another value.
package seeded

// The values of Bug.
const (
	// LastKeys: a slot move does not send the keys that changed between its last round of copying and the Freeze step.
	LastKeys = "last-keys"
	// Retake: a leader that finds a slot move in the stage ownership.Given takes the slots back, without consulting the cluster map or the
	// target group.
	Retake = "retake-unasked"
	// Drop: a leader that finds a slot move in the stage ownership.Given assumes that the target group has the slots, and deletes their
	// keys.
	Drop = "drop-unasked"
	// RepeatUncertain: the router retries a write whose outcome is unknown.
	RepeatUncertain = "repeat-uncertain"
	// AssumePresent: a leader lets an element go to the blocked clients of a node that has not answered its question.
	AssumePresent = "assume-present"
	// SkipMessages: when a member fails, a node that fetches a group's messages skips those of the next seconds, and keeps its subscribers.
	SkipMessages = "skip-messages"
	// StaleCaches: a node that is cut off does not invalidate the caches of its clients.
	StaleCaches = "stale-caches"
	// UnorderedPipelines: the commands of a plain connection go to all their groups at once, as in cluster mode.
	UnorderedPipelines = "unordered-pipelines"
	// FlushByGroup: each group runs the flush of a plain connection by itself.
	FlushByGroup = "flush-by-group"
	// ZoneBlind: the planner does not learn the zones of the nodes.
	ZoneBlind = "zone-blind"
	// LeaveTogether: a node that waits until it is safe to stop ignores that another node is leaving.
	LeaveTogether = "leave-together"
)
