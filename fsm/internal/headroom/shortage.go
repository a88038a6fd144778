package headroom

import (
	"bytes"
	"cmp"

	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// ErrDisksFull is the error for a command that needs disk space while there is none. Redis does not have it.
const ErrDisksFull = "MISCONF the disks of the nodes are nearly full, so commands that need space are refused. " +
	"Delete data or free disk space: INFO persistence names the nodes"

// A Shortage says what the leader was short of when it proposed an item.
//
// A leader that is out of memory or disk space does not propose commands that need more of it. But it cannot know what a script will do, or
// a transaction that contains one. So it marks such an item, and all nodes refuse the script's first write if that write needs the scarce
// resource.
type Shortage int

// The shortages.
const (
	NoShortage Shortage = iota
	OutOfMemory
	OutOfSpace // from feature level 1 on
)

// The names of the items that carry a shortage.
const (
	nameOutOfMemory = "redraft-starved"
	nameNoSpace     = "redraft-nospace"
)

// Refusal returns the error for a command that is refused because of the shortage.
func (s Shortage) Refusal(g *Growth) string {
	if s == OutOfSpace {
		return ErrDisksFull
	}
	return cmp.Or(g.refusal, ErrOOM)
}

// Short wraps an item to say that the leader is out of memory or space.
func Short(item []byte, s Shortage) []byte {
	name := nameOutOfMemory
	if s == OutOfSpace {
		name = nameNoSpace
	}
	return logitem.Append(nil, 0, [][]byte{[]byte(name), item})
}

// wrapperHead returns the first bytes of an item that has a command's name and one argument.
func wrapperHead(name string) []byte { return append([]byte{0, 2, byte(len(name))}, name...) }

var starvedHead, noSpaceHead = wrapperHead(nameOutOfMemory), wrapperHead(nameNoSpace)

// UnwrapShortage reverses Short: it returns the wrapped item and the shortage. An item that is not wrapped is returned as it is.
func UnwrapShortage(item []byte) (inner []byte, s Shortage) {
	switch {
	case bytes.HasPrefix(item, starvedHead):
		s = OutOfMemory
	case bytes.HasPrefix(item, noSpaceHead):
		s = OutOfSpace
	default:
		return item, NoShortage
	}
	r := wire.NewReader(item[len(starvedHead):]) // noSpaceHead has the same length
	inner = r.Bytes()
	if !r.Done() {
		return item, NoShortage // malformed; Apply will report that it cannot run the item
	}
	return inner, s
}
