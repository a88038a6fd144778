package messages

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// Marks tell a client's node where the client's transaction is among the messages of a group. A mark is a message to a shard channel that only
// this node knows, so it keeps its place on every way that messages take. Marks change no state.

// The messages that are marks.
const (
	MarkBegin = "begin" // the group's messages so far precede the transaction. It may be repeated
	MarkEnd   = "end"   // the group's next messages follow the transaction
)

const markPrefix = "\x00redraft-mark:"

// MarkChannel returns the shard channel for the marks of a transaction that has the given logitem.Arrival.Mark.
func MarkChannel(mark uint64) string { return markPrefix + strconv.FormatUint(mark, 16) }

// IsMarkChannel reports whether a name is a result of MarkChannel.
func IsMarkChannel(name string) bool { return strings.HasPrefix(name, markPrefix) }

// MarkOf returns the logitem.Arrival.Mark of a transaction whose commands are items, or 0 if it wants no marks.
func MarkOf(items [][]byte) uint64 {
	if len(items) == 0 {
		return 0
	}
	return logitem.ArrivalOf(items[0]).Mark
}

// Mark publishes a mark for the transaction that has the given logitem.Arrival.Mark.
func (ms *Messages) Mark(mark uint64, message string) {
	ms.announce(Publication{Channel: []byte(MarkChannel(mark)), Message: []byte(message), Shard: true})
}
