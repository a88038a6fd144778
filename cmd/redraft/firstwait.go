package main

import "time"

// firstWaitVariable is an environment variable for tests, which create hundreds of clusters. It has a duration that replaces the one of
// firstWait.
const firstWaitVariable = "REDRAFT_FIRST_WAIT"

// firstWaitMargin is the part of firstWait that allows for the network and for a busy machine.
const firstWaitMargin = 300 * time.Millisecond

// firstWait returns cluster.Options.FirstWait. A leader calls a missing member about once in a heartbeat timeout. If that member was the
// leader, the others call it when they stand for election, after 4/3 of the timeout at the latest. override is the value of
// firstWaitVariable.
func firstWait(heartbeatTimeout time.Duration, override string) time.Duration {
	if d, err := time.ParseDuration(override); err == nil {
		return d
	}
	return heartbeatTimeout*3/2 + firstWaitMargin
}
