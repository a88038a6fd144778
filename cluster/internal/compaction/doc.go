// Package compaction keeps the log of a Raft group short, and its disk from filling up.
//
// The log can only be truncated up to a snapshot, and a snapshot needs free space itself. So two components work together, each on a
// goroutine of its own:
//
//   - The [Snapshotter] takes a snapshot when enough has been applied since the last one. Then it removes the entries that the snapshot
//     covers, except for a tail that lagging followers and the archive may still need.
//   - The [SpaceMonitor] measures the disk. As space runs low, it makes snapshots come earlier and the tail shorter. As a last resort, the
//     leader rejects writes.
//
// The applier reports each entry to the Snapshotter. Raft's own triggers for snapshots and compaction are off, because they count
// entries instead of bytes. Package diskspace has the calculations.
package compaction
