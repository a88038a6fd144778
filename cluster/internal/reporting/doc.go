// Package reporting tells the operator what is happening in a Raft group.
//
// The aim is one line for each event, however often the event is noticed:
//
//   - [Reporter] logs each election and each change of the membership, but not the changes that are replayed after a restart.
//   - [Outages] logs one warning when a member or the leader goes silent, and one line when it is back. It also logs an event
//     on every node when another node goes down or comes back.
//   - [Loads] shows the progress of long-running work: writing, sending and loading snapshots, and replaying the log.
//
// No decision of the cluster depends on this package. Raft and the applier never wait for the Reporter: if its queue is full, the line is
// dropped.
package reporting
