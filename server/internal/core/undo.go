package core

import "github.com/redraftdb/redraft/fsm"

// A FlushKeeper is a Cluster that keeps the files with which an operator can undo flushes.
type FlushKeeper interface {
	// KeptFlushes returns the flushes that this node can undo, in no particular order. If there are very many, it leaves out old ones. It
	// does not block.
	KeptFlushes() []KeptFlush
}

// A KeptFlush is a log entry with a flush that can be undone.
type KeptFlush struct {
	fsm.Flush
	Group int
	Index uint64
	Time  int64 // the timestamp of the entry, in ms since the epoch
}
