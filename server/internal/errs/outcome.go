package errs

import (
	"errors"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/forward"
)

// These are the methods that errors of a Cluster may have; see there.
type (
	notLeader interface{ NotLeader() (addr string) }
	queueFull interface{ QueueFull() bool }
	tooLarge  interface{ TooLarge() bool }
	disksFull interface{ DisksFull() bool }
	unknown   interface{ Unknown() bool }
)

// OutcomeOf returns the outcome that an error of Propose or Forward stands for. An error without any of the methods
// leaves the outcome uncertain.
func OutcomeOf(err error) forward.Outcome {
	if err == nil {
		return forward.Applied
	}
	return failure(err)
}

// failure is separate from OutcomeOf because its variables are allocated on the heap, even if there is no error.
func failure(err error) forward.Outcome {
	var lead notLeader
	var full queueFull
	var large tooLarge
	var open unknown
	var disks disksFull
	switch {
	case errors.As(err, &open) && open.Unknown():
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

// Repeatable reports whether a request with this outcome was not applied, and may succeed if it is repeated.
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

// IsShortage reports whether an error says that the cluster is short of memory, disk space or replicas.
func IsShortage(text string) bool {
	return strings.HasPrefix(text, OOM) || text == DisksFull || text == NoReplicas
}

// InvitesRetry reports whether an error comes from the cluster, and makes client libraries send commands again by themselves.
func InvitesRetry(text string) bool {
	switch text {
	case NoLeader, ReadWait, MovingOn, SlotMoving, Rights, Installing, CatchingUp, fsm.UploadsFull, fsm.UploadIncomplete:
		return true
	}
	return fsm.IsIndexBusy(text) ||
		strings.HasPrefix(text, Loading) || strings.HasPrefix(text, NotJoined) // the reason why the node cannot join may follow
}

// IsUncertain reports whether a write with this error may have been applied.
func IsUncertain(text string) bool { return strings.HasPrefix(text, "UNCERTAIN ") }

// IsOutcome reports whether an error tells what became of a request to the cluster, and is no reply of a command.
func IsOutcome(text string) bool {
	return text == Uncertain || text == Installing || InvitesRetry(text) && !strings.HasPrefix(text, Loading)
}

// NotApplied returns an error for which InvitesRetry is true with a code that no client library repeats.
func NotApplied(text string) string {
	_, reason, _ := strings.Cut(text, " ")
	return "NOTAPPLIED " + reason + ". Later commands of the pipeline may have been applied"
}

// OneLine replaces line breaks and other runs of white space by one space.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
