// Package move transfers the keys of moving slots from the source group to the target group. It packs them into pages at the source, and
// loads the pages at the target. Package ownership numbers the pages, so the target loads each page once and in order.
//
// A key reaches the target in one of three forms:
//
//   - Whole, in a keyspace.Batch, if it fits into a page.
//   - In pieces, if it is larger. The source reads them from a view, so they show the key at one moment. The target appends each piece
//     to an ordinary, hidden key. The key has a valid value after every piece, so snapshots and new leaders need no extra state.
//   - As effects (call.Effects), after the target has a copy. The target runs them with the clock and the parameters that the source had.
//
// The Queue of the source keeps one invariant for each key that the initial scan of the slots has passed. Either the key is waiting to be
// sent again, or applying what was sent, followed by what is still queued, gives exactly its current value. Each effect concerns one key,
// so different keys may be sent in any order. Sending a key again is always correct. The Queue does that whenever effects are unknown, cost
// more than the key, or exceed MaxBacklog.
//
// docs/internals/formats/move-records.md describes the bytes.
package move
