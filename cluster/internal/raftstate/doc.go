// Package raftstate holds the facts about one Raft group that most of the group's components read.
//
//   - [State] has the group's Raft, the current leader, and this node's own leadership.
//   - [Stores] has the log, the term and vote, and the snapshots.
//   - [Progress] has the index of the last applied entry, and lets callers wait for an index.
//   - [LeaderTime] has the time in the log (the timestamp that a new entry would get), as the leader last reported it.
//
// A group creates all four before it opens its stores and starts Raft, and fills them in later. So a component keeps a pointer to the
// State or the Stores, and never a copy of what is in them: those fields are still nil when the component is created.
//
// The package starts no goroutine and calls no other node.
package raftstate
