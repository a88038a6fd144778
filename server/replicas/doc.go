// Package replicas feeds Redis servers that replicate this node, and tools that fetch a snapshot with SYNC.
//
// The state machine turns each entry of the log into bytes of the replication stream, the same bytes on every node. The [Hub] keeps the
// most recent bytes in a backlog, whether or not this node has replicas, so that a replica of any node can continue from this node.
//
// A client that has sent SYNC or PSYNC becomes a [Replica]. A dedicated goroutine writes to it:
//
//  1. If the backlog has the offset that the replica asks for, it gets +CONTINUE, and continues at step 4.
//  2. Otherwise it waits for an export: a snapshot that Hub.Run writes to a temporary file. Replicas that wait at the same time
//     share one. Meanwhile they get a newline every second.
//  3. It gets the file, at its own pace. The machine's frozen view of the data is released as soon as the file is complete.
//  4. It gets the stream. All replicas read the same blocks of memory, each with its own cursor.
//
// A slow replica blocks only its own goroutine. A replica that is too slow is disconnected (Settings.Limit).
package replicas
