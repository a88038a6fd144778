// Package transfer copies the data of a running server into redraft, and compares the two. It uses only commands of ordinary clients,
// so it works with managed services that hide PSYNC and DEBUG. The source is one server, or all masters of a Redis Cluster.
//
// An import consists of passes, one after the other. When a pass ends, the target has every write that the source took before the pass
// began. There are three kinds:
//
//  1. The first pass copies every key that SCAN returns, with DUMP and RESTORE (copy.go).
//  2. A pass by events copies the keys that keyspace events have named (events.go). A key that is gone is deleted.
//  3. A pass by comparing reads every key on both sides, and copies those that differ (compare.go). It takes the place of a pass by
//     events if there are no events, or if one may have been missed.
//
// Two copies of the same key must not overlap, or the older value could arrive last. So each master has one goroutine, which finishes
// a page of keys before it begins the next. Only the keys of one page are copied in parallel.
package transfer
