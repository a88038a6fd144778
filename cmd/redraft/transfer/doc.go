// Package transfer copies the data of a running server or of RDB files into redraft, and compares a server with redraft. It uses only
// ordinary client commands, so it works with managed services that hide PSYNC and DEBUG. A running source is one server, or all masters of
// a Redis Cluster.
//
// Import makes the target identical to a running source. Add copies only what the target lacks, from a server or from files, in one pass
// (add.go, files.go). Both write with RESTORE (write.go), and follow leader changes (route.go).
//
// Compare expects that nobody writes (compare.go). CompareLive is for a source that is in use, and that the target replicates (live.go).
//
// Import runs a series of passes. When a pass ends, the target has every write that the source accepted before the pass began. There are
// three kinds of pass:
//
//  1. The first pass copies every key that SCAN returns, with DUMP and RESTORE (copy.go). If the target already has keys, it copies
//     only those that differ.
//  2. An event pass copies the keys that keyspace events have named (events.go). A key that the source lacks is deleted at the target.
//  3. A comparison pass reads every key on both sides, and copies those that differ (compare.go). It replaces an event pass if events are
//     unavailable, or if an event may have been missed.
//
// Two copy operations for the same key must not overlap, or the older value could arrive last. Each master therefore has one goroutine,
// which finishes a page of keys before it starts the next. Only the keys of one page are copied in parallel.
package transfer
