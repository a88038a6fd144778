package errs

import (
	"errors"
	"strings"

	"github.com/redraftdb/redraft/server/forward"
)

// These are the methods that a Cluster's errors may have; see core.Cluster.
type (
	notLeader interface{ NotLeader() (addr string) }
	queueFull interface{ QueueFull() bool }
	tooLarge  interface{ TooLarge() bool }
	disksFull interface{ DisksFull() bool }
	unknown   interface{ Unknown() bool }
)

// OutcomeOf returns the outcome that an error of Propose or Forward stands for. An error without any of the methods above leaves the
// outcome uncertain.
func OutcomeOf(err error) forward.Outcome {
	if err == nil {
		return forward.Applied
	}
	return failure(err)
}

// failure returns the outcome for a non-nil error. It is separate from OutcomeOf because the targets of errors.As escape to the heap. In
// OutcomeOf they would be allocated even if there is no error.
func failure(err error) forward.Outcome {
	var lead notLeader
	var full queueFull
	var large tooLarge
	var uncertain unknown
	var disks disksFull
	switch {
	case errors.As(err, &uncertain) && uncertain.Unknown():
		return forward.Uncertain
	case errors.As(err, &large) && large.TooLarge():
		return forward.RefusedLarge
	case errors.As(err, &disks) && disks.DisksFull():
		return forward.RefusedDisks
	case errors.As(err, &full) && full.QueueFull():
		return forward.RefusedFull
	case errors.As(err, &lead):
		return forward.NotApplied
	}
	return forward.Uncertain
}

// OutcomeText returns the error text for the client.
func OutcomeText(o forward.Outcome) string {
	switch o {
	case forward.NotApplied:
		return NoLeader
	case forward.RefusedFull:
		return MovingOn
	case forward.RefusedLarge:
		return ItemLength
	case forward.StaleACL:
		return Rights
	case forward.RefusedMemory:
		return OOM
	case forward.RefusedReplicas:
		return NoReplicas
	case forward.RefusedDisks:
		return DisksFull
	}
	return Uncertain
}

// Repeatable reports whether a request with this outcome was not applied, and may succeed if it is retried.
func Repeatable(o forward.Outcome) bool { return o == forward.NotApplied || o == forward.RefusedFull }

// ReadError returns the error text for a read whose wait for newer state ended with err, or an empty string if err is nil.
func ReadError(err error) string {
	switch {
	case err == nil:
		return ""
	case OutcomeOf(err) == forward.NotApplied:
		return NoLeader
	default:
		return ReadWait
	}
}

// OneLine replaces line breaks and other runs of white space with a single space.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
