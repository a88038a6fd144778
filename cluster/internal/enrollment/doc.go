// Package enrollment handles what a node asks of the leader about its own membership.
//
// A node joins without a vote, catches up, and then asks for its vote. Later it may return without its data, announce a new address, or
// ask whether it was removed. Package join sends the requests that a node makes before it starts Raft. This package has the rest:
//
//   - [Requests] answers all requests on the leader, and makes the changes through package reconfig.
//   - [Registration] sends the requests that a node makes once Raft is running: it announces the node's client address, and asks for a
//     vote.
//   - [Replacer] lets new nodes take the place of members that are gone, if the cluster was created with bootstrap-expect.
//
// Any request may arrive late or twice. The leader therefore checks each one against the present state, and a node retries until it gets
// what it still needs.
package enrollment
