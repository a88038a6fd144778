// Package fsm is the replicated state machine: all data, and the commands on it.
//
// A [Machine] applies the entries of the log. An entry consists of the leader's clock, a random seed, and a list of commands, which are
// called items. The state depends on nothing else. So all nodes that have applied the same entries have the same data, down to the
// encodings of values and the order in which SCAN returns keys, and give the same replies. That is why there is no clock, random source,
// goroutine or I/O in this package and those below it.
//
// Commands that only read run on one node, without an entry ([Machine.Read]).
//
// Many functions return an item, such as [SetUser] or [Evict]. They change nothing themselves: the caller proposes the item, and it takes
// effect when its entry is applied.
//
// Each Raft group has a Machine of its own. In a sharded cluster, a Machine refuses commands on slots that its group does not own.
//
// # Where the code is
//
// This package is a facade: each function forwards to a function in an internal package, whose comment has the details.
//
//	internal/machine       the core: the lock, Apply, reads and snapshots. Start reading here
//	internal/state         the replicated state, and its format in snapshots
//	internal/components    the list of features, and a folder for each: scripts, transactions, the change feed, and so on
//	internal/types         the commands on keys, a folder for each data type
package fsm
