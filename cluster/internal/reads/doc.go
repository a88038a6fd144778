// Package reads waits until a node's state is new enough for a read.
//
// Reads do not go through the log. Instead, a node finds a read index: a position in the log that covers everything that was acknowledged
// before the read began. Once the node has applied that far, its own state gives a linearizable answer. The hard part is proving that
// the leader that supplies the index has not been replaced. [Reads] lists the steps.
//
// Two things make this cheap. While the leader holds a lease, it needs no message at all (package lease, and [LeaseGroup]). Otherwise, all
// reads that are waiting at the same time share one query to the other nodes.
//
// docs/reads.md describes what users can rely on.
package reads
