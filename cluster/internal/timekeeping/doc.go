// Package timekeeping decides what time it is in a cluster whose wall clocks may be wrong.
//
// Keys expire by the timestamps in the log, so a leader with a wrong clock could delete data early. Therefore no node trusts its own clock
// alone. It asks all members of group 0 for their clocks, and keeps the range of times on which a majority agrees. Package clocks has the
// arithmetic. This package makes the calls and keeps the result.
//
// A node has one [Clocks] for all its groups. It reads the members' clocks at these moments:
//
//   - when it becomes a leader, before the first entry of the term ([Clocks.Start]);
//   - before it gives a new member its vote ([Clocks.ReadBeforePromotion]);
//   - every few seconds ([Monitor]), which also warns the operator about clocks that are off.
//
// docs/clocks.md describes what users can rely on.
package timekeeping
