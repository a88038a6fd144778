// Package enrollment handles what a node asks of the leader about its own membership.
//
// A node joins without a vote, catches up, and then asks for its vote. Later it may return without its data, announce a new address, or
// ask whether it was removed. Package join makes the requests that come before the node's Raft runs. This package has the rest:
//
//   - [Requests] answers all of them on the leader, and makes the changes through package reconfig.
//   - [Registration] makes the requests of a node whose Raft runs: it announces the address for clients, and asks for the vote.
//   - [Replacer] lets new nodes take the place of members that are gone, if the cluster was created with bootstrap-expect.
//
// Any request may arrive late or twice. The leader therefore checks each one against the present state, and a node retries until it gets
// what it still needs.
package enrollment
