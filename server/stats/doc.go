// Package stats records what a node does, for the commands INFO, LATENCY, SLOWLOG and ACL LOG.
//
//   - Command counts the calls of one command and measures how long they run.
//   - Errors counts error replies by their first word.
//   - Throughput and Buffers keep samples from the last few seconds.
//   - Latencies keeps slow events: LATENCY HISTORY, GRAPH and DOCTOR.
//   - Slowlog keeps slow commands.
//   - ACLLog keeps what access control lists have denied.
//
// Everything is local to a node and in memory. All methods may be called from any goroutine.
package stats

import "strings"

// MaxText is the length in bytes at which Truncate cuts a string.
const MaxText = 128

// Truncate returns the first MaxText bytes of a string that a client supplied. Statistics keep many such strings, so a truncated result is
// a copy, which does not keep the long original in memory.
func Truncate(text string) string {
	if len(text) <= MaxText {
		return text
	}
	return strings.Clone(text[:MaxText])
}
