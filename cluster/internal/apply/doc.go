// Package apply passes committed entries from Raft to the state machine.
//
// The [Applier] is what Raft calls its FSM. For each entry, it takes these steps on Raft's FSM goroutine:
//
//  1. It waits until the entry is on this node's disk. A leader can commit an entry before its own write has finished.
//  2. It asks package skipping whether the entry must be skipped.
//  3. It applies the items. Each item from a session on this node gets that session's sink, which receives the reply.
//  4. It publishes the new applied index, which wakes waiting reads, and counts the entry toward the next snapshot.
//  5. It gives the waiting sessions their outcome.
//
// If the Machine panics, its state may differ from that of the other nodes. Then the Applier stops the node, and applies nothing more.
//
// The Applier also freezes and restores snapshots for Raft. While clients are writing, it slows down the writer of a snapshot, so that
// their writes do not have to wait for a CPU.
package apply
