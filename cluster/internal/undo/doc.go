// Package undo keeps the files from which the state before a flush can be rebuilt. A flush is an item that the state machine has reported as
// destructive. docs/internals/formats/undo.md describes the files, and docs/internals/decisions/undo.md gives the reasons.
//
// When a node applies a flush, it has all that is needed: a snapshot, and the log from there to the flush. So it only has to keep these
// files from being deleted:
//
//  1. The applier passes a [Flush] to the group's [Recorder], and goes on.
//  2. The Recorder makes hard links to the snapshot and to the segments of the log, in a directory of their own, called a set. Further
//     flushes after the same snapshot go to the same set.
//  3. The node truncates its log and removes old snapshots as usual. Until then, the set takes no extra space.
//  4. The node's [Store] removes sets when they are old, when they take more than their share of the disk, and when space is short.
//
// After a crash between steps 1 and 2, the node applies the flush again, and takes the same steps.
//
// A set has the same layout as the stores of a group. Another process reads both as a [History].
package undo
