// Package quorum finds out whether a Raft group can do without a node. That has to be known before a node is stopped, removed or demoted.
//
// A [Poller] works on any node, whether or not it is a member of the group, and relies on no earlier answer:
//
//  1. It asks the members for their status, until one says that it is the leader.
//  2. It asks that leader for the membership, and for the last index of its log. The result is a [LeaderMark].
//  3. It asks the voters for their status, until a majority follows that leader and has applied the log up to the mark.
//
// A deposed leader never gets such a majority. The steps use only protocol.CallStatus and join.KindCheck, which earlier versions answer
// too.
//
// [CheckMajority] does the counting. It uses neither a clock nor the network.
package quorum
