package reader

import (
	"errors"
	"strings"
)

// An Error is an error reply.
type Error string

func (e Error) Error() string { return string(e) }

const (
	lost   = "CHANGESLOST "
	advice = "; begin again with COPY or NOW"
)

// The errors that consumers get.
const (
	ErrOff     Error = "ERR the change feed is off; set changes-keep-bytes to switch it on"
	ErrCursor  Error = "ERR invalid cursor: it must be NOW, COPY, or one that RAFT CHANGES has returned"
	ErrPattern Error = "ERR the pattern of MATCH takes too long to compare with a key"

	ErrTooOld  Error = lost + "the cursor is too old: its changes are no longer kept, or the feed was interrupted since" + advice
	ErrMissing Error = lost + "no node has the changes at the cursor any more" + advice
	ErrForeign Error = lost + "the cursor is of another cluster, or from before a recovery or a restore" + advice
	ErrSwapped Error = lost + "SWAPDB has brought keys that this consumer has not seen" + advice

	ErrDiverged    Error = lost + "the cursor is from another history: the disks were rolled back, or it is from a copy of this cluster" + advice
	ErrSwitchedOff Error = lost + "the change feed is off; set changes-keep-bytes" + advice

	ErrUnreachable Error = "TRYAGAIN the nodes that may have the changes at the cursor do not answer"
	ErrMemory      Error = "TRYAGAIN the next change is too large for the memory that is left in the container of the node"
	ErrChanging    Error = "TRYAGAIN slots are moving, or not all groups have switched the change feed on yet"
)

// Errors of Source.Head that consumers do not see.
var (
	ErrDropped = errors.New("the group is no longer in the cluster map")
	ErrUnknown = errors.New("this node has not heard of the group yet")
)

// isFinal reports whether a repetition would get the same error.
func isFinal(err error) bool {
	return err == ErrPattern || err != nil && strings.HasPrefix(err.Error(), lost)
}
