// Package roster knows who the members of a Raft group are, and how each of them is doing.
//
// It has three views, each built on the one before:
//
//   - [Members] reads the membership from Raft. It adds the address at which each member was found, which differs from Raft's while a
//     member is moving (package fence). It also notices when this node has been removed.
//   - [Peers] asks the other members for their status, and keeps the last answer of each. The leader asks every second, and so does a node
//     without a leader. An answer counts as of the moment when it was requested, so a late answer never looks fresh.
//   - [Names] finds the name under which operators know a member: its address for clients.
//
// The membership is that of the newest entry in the log, which may not be committed yet. This package never changes it; package reconfig
// does.
package roster
