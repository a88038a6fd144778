// Package transfer copies the data of a running server or of RDB files into redraft, and compares a server with redraft. It uses only
// commands of ordinary clients, so it works with managed services that hide PSYNC and DEBUG. A running source is one server, or all
// masters of a Redis Cluster.
//
// Import makes the target equal to a running source. Add copies only what the target lacks, from a server or from files, in one pass
// (add.go, files.go). Both write with RESTORE (write.go), and follow changes of leaders (route.go).
//
// Import consists of passes, one after the other. When a pass ends, the target has every write that the source took before the pass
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
