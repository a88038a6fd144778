// Package branch notices a leader whose log has branched off from this node's log.
//
// Raft assumes that no node forgets anything. Starting a majority of the nodes from old copies of their directories breaks that assumption:
//
//	The directories of A and B are copied at entry 10, and C's directory at entry 20. The copies of A and B elect a leader, which commits
//	other entries from 11 on. Then the copy of C starts.
//
// Raft repairs C only if its entries from 11 on have different terms from the leader's, and C has neither applied them nor put them in a
// snapshot. Otherwise C would keep its own entries, add the leader's later ones, and serve different data. So a follower checks three rules
// before Raft sees a message. None of these checks can fail in a cluster whose nodes have forgotten nothing.
//
//  1. The leader of the current term has every committed entry. So within the committed prefix (see package committed), its entries have
//     the same terms as the follower's.
//  2. A term has one leader, and that process, the term's author, proposes all commands of the term. So all these commands have
//     the same entry.Head.Incarnation.
//  3. Two logs that have an entry with the same index and term also agree on the last command at or before that index.
//
// Rules 2 and 3 are needed because both branches may have reached the same term. For these rules the leader adds a mark to its message,
// which identifies the last command before the entries (Guard.AddMark). Rule 2 also works if the logs do not overlap, and rule 3 also works
// for a term without commands.
//
// A snapshot does not say who has proposed its entries. So if the log has no command of the snapshot's term, a file records the author of
// that term.
package branch
