package proposal

import (
	"errors"
	"fmt"
)

// UnknownError means that the outcome of a proposal is unknown: it may have been applied, may be applied later, or may never be.
type UnknownError struct{ Cause error }

// Error includes the cause.
func (e *UnknownError) Error() string { return "the outcome is unknown: " + e.Cause.Error() }

// Unwrap returns the cause.
func (e *UnknownError) Unwrap() error { return e.Cause }

// Unknown returns true.
func (e *UnknownError) Unknown() bool { return true }

// retryableError refuses a proposal for now. Nothing was done and nothing will be done. The same proposal may succeed in a
// moment.
type retryableError struct{ reason string }

// Error returns the reason.
func (e *retryableError) Error() string { return e.reason }

// QueueFull returns true. The server treats every refusal that it can retry like a full queue.
func (e *retryableError) QueueFull() bool { return true }

// tooLargeError refuses a proposal for good.
type tooLargeError struct{ size, limit int }

// Error includes both figures.
func (e *tooLargeError) Error() string {
	return fmt.Sprintf("%d bytes in one proposal: max-item-bytes is %d", e.size, e.limit)
}

// TooLarge returns true.
func (e *tooLargeError) TooLarge() bool { return true }

// disksFullError refuses a proposal until there is space on the disks again. Nothing was done and nothing will be done.
type disksFullError struct{}

// Error says that the disks are nearly full.
func (*disksFullError) Error() string { return "the disks of the nodes are nearly full" }

// DisksFull returns true.
func (*disksFullError) DisksFull() bool { return true }

// Refusals of a proposal. Nothing was done and nothing will be done.
var (
	// ErrTransferring means that the leadership is being transferred. The proposal may be tried again at once.
	ErrTransferring error = &retryableError{"leadership is being transferred"}
	// ErrBusy means that Raft takes no entries at the moment, or that a forwarded request arrived again after it had been refused.
	// The proposal may be tried again at once.
	ErrBusy error = &retryableError{"the log does not take entries at the moment"}
	// ErrDisksFull means that too few nodes have space on their disks.
	ErrDisksFull error = &disksFullError{}

	errQueueFull error = &retryableError{"the queue of proposals is full"}
)

// Causes of an UnknownError.
var (
	// ErrStopping means that this node is stopping.
	ErrStopping = errors.New("this node is stopping")
	// ErrLostLeadership means that this node lost its leadership before the outcome was certain.
	ErrLostLeadership = errors.New("leadership was lost while the entry was being committed")

	errTimedOut      = errors.New("the cluster took too long")
	errLogReplaced   = errors.New("a snapshot replaced the part of the log it would be in")
	errPartlyApplied = errors.New("a part was applied, and leadership was lost before the rest could be")
)
