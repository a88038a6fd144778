// Package cluster replicates opaque entries over the nodes of a cluster with hashicorp/raft, and applies them in the same order
// to each node's Machine.
//
// A Node is one process in a cluster. It hosts groups, and each group is a Raft log with its Machine. A group is made of components, most
// of which have their own package under cluster/internal. wiring.go creates them, and gives each one only what it uses.
//
// Writes and reads:
//
//	proposal     combines the proposals of many sessions into one entry, and returns the outcome to each
//	forwarding   sends a follower's writes to the leader
//	apply        applies committed entries to the Machine; skipping leaves out an entry that cannot be applied
//	reads        makes a read linearizable; lease makes that cheap
//	timekeeping  chooses the timestamps of entries, even if some clocks are wrong
//	entry        encodes and decodes entries
//
// Starting a node:
//
//	start.go       the steps of Open
//	join           how a node becomes a member, and how it returns after losing data
//	discovery.go   how nodes with the same options create a cluster
//	firstdata.go   how a cluster starts with existing data
//	newcluster.go  why no new cluster starts at the address of a running cluster's member
//	datagroup.go   how a node opens and drops the data groups that it hosts besides group 0
//
// Members:
//
//	roster      who the members are, and their last status
//	reconfig    changes the membership, and transfers the leadership; quorum checks first that a majority remains
//	enrollment  answers a node's requests to join, move or vote, and replaces members that are gone
//	claims      finds members that have moved; fence has the rules by which only one process counts as a member
//	rollback    notices a node that was started with an old copy of its directory
//	branch      notices that the leader's log contradicts this node's; diverged.go then stops the node
//
// The disk and the network:
//
//	storage     the log, the term and vote, and snapshots on disk; datadir is the directory around them
//	compaction  takes snapshots, truncates the log, and keeps the disk from filling up
//	archive     copies applied entries to files; archived.go has what it needs from a node
//	undo.go     the files that a node keeps so that a flush can be undone; history.go lets another process read them
//	transport   Raft's messages between nodes; package committed keeps late messages from destroying committed entries
//	protocol    all other calls between nodes; call.go answers them, and link has the connections
//	reporting   the log lines about elections, members, outages and long-running work
//
// # What a caller may rely on
//
// If Propose returns no error, the items were applied on this node exactly once. If the error has a method Unknown, they may or may not
// have been applied. After any other error, the items were not applied and never will be.
//
// If WaitLinearizable returns no error, the state of this node's Machine covers everything that was acknowledged anywhere in the
// cluster before the call.
//
// # What hashicorp/raft is not relied on for
//
// No read relies on hashicorp/raft's own notion of leadership (State, VerifyLeader, LastContact). Its network transport, log store, stable
// store and snapshot store are wrapped, and each wrapper closes some of the library's gaps. The wrappers' comments give the reasons, and
// docs/internals/consensus.md lists all rules with their tests.
//
// docs/internals/threads.md lists the goroutines.
package cluster

import "io"

// Machine is the replicated state to which entries are applied. ApplyAt, Advance, Skip, Snapshot and Restore are called from one
// goroutine at a time. The other methods may be called from any goroutine at any time.
//
// A Machine that sends data to other groups may have a method MovingOut() bool, which must not block. While it returns true, the node skips
// the early snapshot that it takes of a quiet Machine. Snapshots that are due for other reasons are still taken.
type Machine interface {
	// ApplyAt applies a committed entry: its items in order, with the leader's timestamp in ms since the epoch and a random seed.
	// times[i] is when the leader received item i, in µs since the epoch. That may be before the previous entry's timestamp. times is empty
	// for the first entry of a term, and below feature level 13.
	// sinks[i] is the destination for the reply to item i, as passed to Propose or Forward on this node. It is nil unless that caller is
	// still waiting. times, items and sinks are valid only during the call. A panic stops the node.
	//
	// ApplyAt returns how many items it has applied: at least one, unless there are none. If the items are too expensive to apply in one
	// entry, it stops early, at the same item on every node. The node that proposed the entry then proposes the remaining items again.
	ApplyAt(index, term uint64, timestamp int64, times []int64, seed uint64, items [][]byte, sinks []any) (applied int)
	// Advance moves the applied index to an entry that does not concern the Machine.
	Advance(index, term uint64)
	// Applied returns the index and the term of the last entry that was applied or skipped.
	Applied() (index, term uint64)
	// Clock returns the last timestamp, or 0 if there was none. It must not take a lock that the caller of Node.ClockLag may hold.
	Clock() int64
	// Due returns the timestamp at which the Machine needs an entry even if nobody proposes one, or 0 for never.
	Due() int64
	// FeatureLevels returns the current feature level, and the newest one that this Machine can apply; see level.go.
	FeatureLevels() (current, newest uint64)
	// Skip moves the applied index to an entry that is never applied, and records its name; see Options.SkipEntries.
	Skip(index, term uint64, name string)
	// Skipped returns the names of the entries that were skipped. It returns at once, even while an entry is being applied.
	Skipped() []string
	// Snapshot freezes the state. The function write writes the frozen state. It is called at most once, and may run while entries are
	// applied. The function release is called exactly once, whether or not write was called.
	Snapshot() (write func(io.Writer) error, release func(), err error)
	// Restore replaces the state, with its index, term and clock, with the bytes that a Snapshot has written.
	Restore(io.Reader) error
}

// An Unloader is a Machine that can drop its data, so that a follower does not hold two states while it restores the leader's snapshot.
type Unloader interface {
	// Unload is called directly before Restore, when the snapshot is on disk and verified. If Restore then fails, the node stops.
	Unload()
}
