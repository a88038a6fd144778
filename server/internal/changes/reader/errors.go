package reader

import (
	"errors"
	"fmt"
	"slices"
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
	ErrMemory      Error = "TRYAGAIN the memory in the container of the node is in use at the moment"
	ErrChanging    Error = "TRYAGAIN slots are moving, or not all groups have switched the change feed on yet"
)

// A NoRoom is ErrMemory with the size of the change. From the size, the caller can tell whether a retry may succeed.
type NoRoom struct {
	Key   []byte // a copy of at most the first maxShownKey bytes; nil if the key is not known
	Bytes int64  // total size of the change's frames
	Extra int64  // bytes that the reply needs for this change, on top of the usual amount for its size
}

const maxShownKey = 100

// NewNoRoom returns the error for a change whose frames total the given number of bytes. key may be nil.
func NewNoRoom(key []byte, bytes int64) *NoRoom {
	return &NoRoom{Key: slices.Clone(key[:min(len(key), maxShownKey)]), Bytes: bytes}
}

func (e *NoRoom) Error() string { return string(ErrMemory) }
func (e *NoRoom) Unwrap() error { return ErrMemory }

// Lasting returns the error for a change that needs more memory than the node has, whatever other consumers do. The sizes are in bytes.
func (e *NoRoom) Lasting(needed, free int64) Error {
	what := "the next change"
	if e.Key != nil {
		what += fmt.Sprintf(", of the key %q,", e.Key)
	}
	return Error(fmt.Sprintf("OOM %s needs %d bytes of memory, and the container of the node has %d left for it; "+
		"give the node more memory, or leave out the key with MATCH", what, needed, max(0, free)))
}

// Errors of Source.Head that consumers do not see.
var (
	ErrDropped = errors.New("the group is no longer in the cluster map")
	ErrUnknown = errors.New("this node has not heard of the group yet")
)

// isFinal reports whether a retry would get the same error.
func isFinal(err error) bool {
	return err == ErrPattern || (err != nil && strings.HasPrefix(err.Error(), lost))
}
