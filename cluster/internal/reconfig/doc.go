// Package reconfig changes the membership of a Raft group, and transfers its leadership. Only the leader can do either.
//
// Raft uses a new membership as soon as it is in the log, before it is committed. A careless change can therefore leave a group without a
// majority, and without a way to undo the change. The [Changer] adds these rules to Raft's own:
//
//   - It makes one change at a time, and holds its lock from reading the members until the change is done.
//   - Before it changes the voters for an operator, it checks that a majority of the new voters is up and has caught up (package quorum).
//   - It pauses the lease during a change or a transfer, because the lease relies on a fixed set of voters that do not vote for another
//     node.
//
// Package enrollment decides which changes the nodes themselves may ask for.
package reconfig
