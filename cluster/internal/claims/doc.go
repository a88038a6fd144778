// Package claims lets the members of a Raft group find each other at new addresses, and makes sure that only one process counts as each
// member.
//
// Nodes may come back with new addresses, even all at once. A process at a new address may also be a copy of a member that is still
// running. Package fence has the rules that tell the two apart. This package gathers the facts and acts on the verdicts:
//
//  1. A newcomer (a node whose new address no leader has confirmed), or a node without a leader, probes every address that it knows: the
//     addresses in the membership, those that other nodes report, and the address that cluster.Options.Join finds ([Search]).
//  2. It sends a join.KindCheck request with its fence.Claim to each node that it finds.
//  3. The receiver judges the claim ([Judge]), and answers with its verdict and with the addresses that it knows.
//  4. The sender acts on the verdicts ([Claimant]): it takes part in the group, keeps waiting, or stops.
//
// [Locks] remembers which directory each member last ran with, so that a directory that has moved can be distinguished from a copy.
package claims
