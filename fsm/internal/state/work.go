package state

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

// This file has the limits on work. fsm/internal/call/work.go says what work is.

// ErrTooMuchWork begins the error of a command that exceeds its limit. Redis does not have it.
const ErrTooMuchWork = "ERR the command needs more work than max-command-work allows, and has changed nothing"

// TooMuchWork returns the error for a command whose work exceeds limit by excess units. A script can store the text in a key, so the text
// must be the same on all nodes, and may change only with a feature level.
func (st *State) TooMuchWork(limit, excess int64) string {
	if st.Level < call.LevelSizes {
		return ErrTooMuchWork
	}
	return fmt.Sprintf("%s: at least %d units, and the limit is %d", ErrTooMuchWork, uint64(limit)+uint64(excess), limit)
}

// ItemWork returns the limit for an item of an entry.
func (st *State) ItemWork() int64 {
	if st.Level < call.LevelBoundedWork {
		return call.UnboundedWork
	}
	return st.ReadWork()
}

// EntryWork returns the limit for an entry. The items that remain when the limit is reached must wait for another entry.
func (st *State) EntryWork() int64 {
	if st.Level < call.LevelAllWork {
		return st.ItemWork()
	}
	if st.Level < call.LevelSizes {
		return st.ItemWork() / 10
	}
	const maxEntryWork = 10_000_000 // about 200 ms
	return min(st.ItemWork()/10, maxEntryWork)
}

// ReadWork returns the limit for a read that does not run on a view. No other node runs the read, so the feature level does not matter. The
// limit is the larger of lua-max-steps, which applies to scripts, and max-command-work, which applies to other commands.
func (st *State) ReadWork() int64 { return max(st.Settings.CommandWork, st.Settings.LuaSteps) }

// LongItemWork returns the limit for an item of size bytes that is uploaded in parts. The first 16 MiB get ItemWork, and so does each
// further 16 MiB. From call.LevelSizes on, each further 16 MiB gets at most workPerFurtherBytes.
func (st *State) LongItemWork(size int) int64 {
	const bytesPerWorkLimit, workPerFurtherBytes = 16 << 20, 100_000_000
	chunks := int64(max(1, (size+bytesPerWorkLimit-1)/bytesPerWorkLimit))
	perChunk := min(st.ItemWork(), call.UnboundedWork/chunks)
	if st.Level < call.LevelSizes {
		return perChunk * chunks
	}
	return perChunk + (chunks-1)*min(perChunk, workPerFurtherBytes)
}
