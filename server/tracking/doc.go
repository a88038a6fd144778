// Package tracking implements client-side caching: a client may keep the values that it reads, and is told when their keys change
// (CLIENT TRACKING).
//
// The Table of a node knows which keys its clients have read, or which prefixes they listen to. It has a Tracker for each state machine on
// the node. The machine calls its Tracker as long as any client is tracking keys. The order of events makes caching safe:
//
//  1. A read is executed and its reply is written.
//  2. Its keys are remembered before the machine's lock, under which they were read, is released.
//  3. A later change finds the keys in the Table, and the invalidation is sent after the reply (package push).
//
// As in Redis, keys are tracked by name, regardless of their database, and a client gets only one invalidation for a key that it has read.
// Then the key is forgotten until somebody reads it again.
package tracking
