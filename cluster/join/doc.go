// Package join lets a node become a member of a cluster. It also lets a member return after it has lost something that it had acknowledged:
// entries of its log, or its term and vote. Both take the same steps, because a node that joins may be a member whose directory was
// emptied.
// This package is the client side: the node uses it to contact the leader before it starts Raft. The leader's side is enrollment.Requests.
// docs/damaged-node.md and docs/recovery.md are for operators.
//
// Raft relies on each voter to keep what it has acknowledged. If a voter loses that data and still votes, acknowledged writes can be lost:
//
//	Leader L and follower F have a write, and the third node does not. F restarts with an empty log. L crashes. F and the third
//	node elect a leader that does not have the write.
//
// # The steps
//
//  1. The node records the loss in node.json (datadir.Loss). Then it moves what is left of the group's files aside. The record makes the
//     node start over from here after a crash, and makes older versions reject the directory. If the order were reversed, a crash could
//     leave a directory that looks as if its node had just joined.
//  2. It does not start Raft. So it neither votes, nor acknowledges entries, nor grants leases.
//  3. It asks the leader. The leader then proposes an entry, and answers with its term T once the entry has been applied. This node cannot
//     have acknowledged the entry, so a majority that excludes this node has it.
//  4. The node creates new stores: an empty log, the term T, and a vote for that leader in T. Without the vote it could vote for a
//     second leader in T.
//  5. It removes the record from node.json, notes the term and the index of the entry there, and starts Raft.
//  6. It never votes for a candidate that lacks this entry, and never leads without it.
//
// A node whose whole directory was lost has no record in node.json. It joins, and the leader finds its id among the members. So
// every join takes steps 3 to 6.
//
// # Why nothing is lost
//
// Let D be this node, e the leader's entry in step 3, and M the majority that has acknowledged e in term T. D is not in M, and M
// acknowledged e after D had stopped. Any other majority has a node in common with M, and that node is not D.
//
//   - Every entry x that D helped to commit is on all nodes of M. Say x was committed in term t. If t <= T, the leader of T has
//     x, as always in Raft, and x is before e in its log. The case t > T is impossible: the leader of t was elected before D stopped, by a
//     majority that included a node of M. That node was in term t then, and could not have acknowledged e in term T afterwards.
//   - A vote that D cast before the loss, and has forgotten, cannot elect a leader that lacks the writes. Say the vote was for candidate C
//     in a term after T. C needs the vote of a node of M as well. That node has e, and C does not: C asked D for its vote before e was
//     proposed. Nor can C's last entry be of a later term than T, for the reason above. So the node does not vote for C. Therefore D may go
//     back to term T, and does not need the contents of its old stable.db.
//   - The leader may still count what D had acknowledged before (matchIndex, which only grows within a term), and late answers of
//     the stopped process may arrive. All these entries are before e, and committed.
//   - A leader that was deposed without noticing gets no majority for e, and does not answer. If D itself was the leader, the
//     others elect another one first, because D sends no heartbeats.
//   - If the leadership changes while e is being committed, the term of e is no longer the current one. Then D asks again.
//   - Two nodes that have lost data cannot confirm each other, because neither runs Raft. The one that finishes first keeps
//     what it acknowledges from then on, and may be in M for the other. But it may have forgotten a vote that it gave just before
//     it stopped. So each node first waits until an election with such a vote must be over (waitOutElection).
//   - A majority of an earlier membership need not have a node in common with M. Removed nodes may still have such a membership, and D
//     passes through all of them while it catches up. In the first membership, D may be the only voter. Step 6 keeps D out of these
//     majorities. That step never rejects a legitimate leader, because e is committed.
//   - A non-voter is not part of any majority, but it takes the same steps.
package join
