package state

import (
	"encoding/binary"
	"errors"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/wire"
)

// SharedCounters track changes to the shared state, which is the state that every group copies from group 0. They are 0 below
// call.LevelGroups. The indexes refer to group 0's log, even in a data group.
type SharedCounters struct {
	Version       uint64 // index of the last change
	UsersAt       uint64 // index of the last change of the users
	ScriptFlushes uint64
}

// Append appends the counters to dst.
func (c SharedCounters) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, c.Version)
	dst = binary.AppendUvarint(dst, c.UsersAt)
	return binary.AppendUvarint(dst, c.ScriptFlushes)
}

// ReadSharedCounters reverses SharedCounters.Append.
func ReadSharedCounters(r *wire.Reader) SharedCounters {
	return SharedCounters{Version: r.Uvarint(), UsersAt: r.Uvarint(), ScriptFlushes: r.Uvarint()}
}

// ErrSharedFormat is the error for a shared state that is damaged.
var ErrSharedFormat = errors.New("the shared state is not in the form that this version writes")

// SharedChanged gives the shared state a new version. A handler calls it after it has changed the shared state in group 0.
func (st *State) SharedChanged() {
	if st.Level >= call.LevelGroups {
		st.Shared.Version = st.Index
	}
}
