// Package move turns the keys of slots that move into pages for the target, and loads the pages there. Package ownership numbers the
// pages, so the target loads each once and in order.
//
// A key reaches the target in one of three forms:
//
//   - Whole, in a keyspace.Batch, if it fits into a page.
//   - In pieces, if it is larger. The source reads them from a view, so they show the key at one moment. The target appends each piece
//     to an ordinary, hidden key. That is a valid value after every piece, so a snapshot or a new leader needs nothing more.
//   - As effects (call.Effects), after the target has a copy. The target runs them with the clock and the parameters that the source had.
//
// The Queue of the source keeps one invariant for each key that the scan has passed. Either the key waits to be sent again, or applying
// what was sent, followed by what is still queued, gives exactly its current value. Each effect concerns one key, so keys need no order
// among each other.
// Sending a key again is always right. The Queue does that whenever effects are unknown, cost more than the key, or exceed MaxBacklog.
//
// docs/internals/formats/move-records.md describes the bytes.
package move
