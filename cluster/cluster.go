// Package cluster replicates opaque entries over the nodes of a cluster with hashicorp/raft, and applies them in the same order
// to each node's Machine.
//
// A Node is the part of this process in a cluster. It has groups; each group is a Raft log with its Machine. Where to look for
// what:
//
//	proposal     the way of a write: from the proposals of many sessions to one entry, and back to the outcome of each
//	applier.go   what happens when an entry comes out of the log
//	reads.go     the rules for a read that misses nothing, and package lease, which makes it cheap
//	join         how a node becomes a member, and how it returns after it has lost data
//	datagroup.go how a node opens and drops the data groups that it hosts beside group 0
//	discovery.go how nodes with the same options found a cluster; replacer.go, how they replace members that are gone
//	firstdata.go how a cluster begins with data
//	newcluster.go why no cluster begins at the address of a member of a running one
//	rollback     how the others notice that a node was started with an old copy of its directory
//	fence        why only one process counts as a member, even if its directory was copied; claimant.go, how a node moves
//	branch       how a node notices that the leader's log contradicts its own; diverged.go, how it stops then
//	committed    why messages that arrive late destroy nothing
//	entry        the bytes of an entry
//	storage      the log, term and vote, and snapshots on disk; and package datadir, the directory around them
//	transport    the messages of Raft between nodes, and package link, their connections
//	archive      the applied entries in files; archived.go has what it needs of a node
//	undo.go      what a node keeps to go back to just before a flush; history.go, how another process reads that
//	reporter.go  the log lines about elections and members; outages.go has those about silent nodes, and loads.go those about long work
//	diskspace    what happens before the disks are full
//
// # What a caller may rely on
//
// If Propose returns no error, the items were applied on this node exactly once. If the error has Unknown(), nobody can tell.
// After every other error, the items were not applied and never will be.
//
// If WaitLinearizable returns no error, the state of this node's Machine covers everything that was acknowledged anywhere in the
// cluster before the call.
//
// # What hashicorp/raft is not relied on for
//
// The library's own notion of leadership (State, VerifyLeader, LastContact) is never taken as a proof for a read. Its network
// transport, log store, stable store and snapshot store are wrapped, and each wrapper closes some of its gaps. Their comments
// give the reasons, and docs/internals/consensus.md lists all rules with their tests.
//
// docs/internals/threads.md lists the goroutines.
package cluster

import "io"

// Machine is the replicated state to which entries are applied. Apply, Advance, Skip, Snapshot and Restore are called from one
// goroutine at a time. The other methods may be called from any goroutine at any time.
type Machine interface {
	// Apply applies a committed entry: its items in order, with the leader's timestamp in ms since the epoch and a random seed.
	// sinks[i] is the sink that Propose or Forward was given with item i on this node, if the session still waits; otherwise it is nil.
	// items and sinks are valid only during the call. A panic ends the node.
	//
	// Apply returns how many items it has applied: at least one, unless there are none. An entry whose items cost too much
	// together ends early, at the same item on every node. The node that has proposed the entry proposes the other items again.
	Apply(index, term uint64, timestamp int64, seed uint64, items [][]byte, sinks []any) (applied int)
	// Advance moves the applied index to an entry that does not concern the Machine.
	Advance(index, term uint64)
	// Applied returns the index and the term of the last entry that was applied or skipped.
	Applied() (index, term uint64)
	// Clock returns the last timestamp, or 0 if there was none.
	Clock() int64
	// Due returns when the Machine wants an entry even if nobody proposes one, as a timestamp; 0 means never.
	Due() int64
	// FeatureLevels returns the current feature level, and the newest one that this Machine can apply; see level.go.
	FeatureLevels() (current, newest uint64)
	// Skip moves the applied index to an entry that is never applied, and records its name; see skip.go.
	Skip(index, term uint64, name string)
	// Skipped returns the names of the entries that were skipped. It returns at once, even while an entry is being applied.
	Skipped() []string
	// Snapshot freezes the state. write writes the frozen state; it is called once at most, and may run while entries are
	// applied. release is called exactly once, whether or not write was.
	Snapshot() (write func(io.Writer) error, release func(), err error)
	// Restore replaces the state, with its index, term and clock, by what write of a Snapshot has written.
	Restore(io.Reader) error
}

// An Unloader is a Machine that can drop its data, so that a follower does not hold two states while it restores the leader's snapshot.
type Unloader interface {
	// Unload is called directly before Restore, when the snapshot is on disk and verified. If Restore then fails, the node stops.
	Unload()
}
