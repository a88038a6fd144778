// Package skipping lets a cluster go on without an entry that cannot be applied.
//
// An entry that makes the Machine panic or hang does so on every node, and again after every start. Operators can start the nodes
// with cluster.Options.SkipEntries, which names the entry. All nodes must treat an entry alike, or their states differ. So a majority of
// the voters decides:
//
//  1. Each node has a list of entries to skip: those that it has skipped, and those that it was told to skip and has not reached
//     yet. The latter are kept in node.json, so that a later start need not name them again. The node's status contains the list.
//  2. In each term, before it applies an entry, a node compares the lists of a majority of the voters, itself included. This does not delay
//     a healthy start: nothing is applied without a leader, and a leader needs a majority as well. A node compares again when it sees an
//     entry in another node's list that is missing from its own. If a node cannot reach enough of the voters in its own Raft configuration,
//     it asks the leader to collect the lists.
//  3. If an entry is on the lists of a majority, every node skips it, even a node that was not told to. An entry that can no longer get a
//     majority is applied, even by a node that was told to skip it. While the decision depends on voters that have not answered, a node
//     waits before it applies the entry.
//  4. A node that has already treated an entry differently from a majority discards its state, and fetches the leader's.
package skipping
