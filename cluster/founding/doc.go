// Package founding decides which of several empty nodes creates a cluster, and when. All nodes have the same configuration: the
// number N of nodes to expect, and names under which they find each other.
//
// The package has no clock, no network and no disk. A node works in rounds: it asks every address for its Report, passes the answers to
// Step, and saves the new State. Only then does its own Report show the new State. cluster/discovery.go runs the rounds. A request changes
// nothing, so it may arrive late or twice. An answer counts only in the round that requested it.
//
// # The steps
//
//  1. An empty node saves a random token. The token stands for its directory: a node that loses the directory gets a new token.
//  2. If any answer comes from a member of a cluster, the node records that it has met a cluster. From then on it only joins. It does
//     not matter whether the member knows a leader.
//  3. Otherwise the node has a complete view if every address has answered, all answers are from empty nodes that expect N, and there
//     are exactly N tokens, including its own. It reports these tokens. The nodes agree if all of them report the same tokens.
//  4. If they agree, the node with the lowest token, called the founder, begins an attempt: it saves a promise to itself, with a new
//     attempt number. It withdraws the promise as soon as a round shows no agreement, or shows a lower token.
//  5. If they agree, each other node saves the promise that the founder has made to itself. A node has at most
//     one promise. It gives the promise up only when the founder, still empty, reports that it has withdrawn that attempt.
//  6. If they agree, and all report the founder's promise, the founder creates the cluster. The others meet that cluster in their next
//     round, and join.
//
// # What is guaranteed
//
// No directory takes part in creating two clusters. Creating one needs the promises of N directories. A promise is binding until the
// attempt is withdrawn, and a withdrawn attempt never creates a cluster. So a second cluster needs N directories that had no part in the
// first one. With N machines that means that all of them have lost their data.
//
// # The schedules that break without the rules
//
// N is 3. A, B, C and D are nodes in the order of their tokens, and A' is A with a new, empty directory. The nodes find each other by
// one DNS name.
//
//   - Without promises (5): DNS lists A, B and C, and A creates a cluster. A is cut off. DNS lists B, C and D, and B creates another.
//   - With promises that are not saved, or that end after a time (5): the founder A crashes before anybody has met its cluster. D
//     appears, and B creates a cluster with C and D. A comes back.
//   - With node ids instead of tokens (1): A creates a cluster, and is restarted without its volume. A' has the id of A and no attempt, so
//     B and C give up their promises, and the three create a second cluster. The volume of A comes back.
//   - Without the number of the attempt (4): A withdraws, and the answer that says so is slow to reach B and C. A begins again, sees
//     their old promises, and creates a cluster. Then the answer arrives, and B creates a cluster with C and D.
//   - If silent addresses did not count (3): two of three nodes lose their volumes, a fourth is added, and C is slow. A', B' and D create a
//     cluster without C.
//   - If a node forgot that it has met a cluster (2): A', B' and D wait for C, which has the data and no leader. C restarts, and
//     is missing from DNS for a moment. A', B' and D create a cluster.
//
// # What is not guaranteed
//
// N empty nodes that see only each other cannot know of a cluster elsewhere, so they create one. If the founder is lost for good between
// steps 5 and 6, the others wait for it forever, because it may have created the cluster. They hold no data, so an operator can empty their
// directories.
package founding
