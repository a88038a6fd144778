// Package fence makes sure that at most one process acts as any given member of a group, even if the member's directory was copied.
//
// A copy has the ID of the member, but lacks what the original has acknowledged since the copy was made. If both count as the member,
// writes can be lost:
//
//	Leader L and follower F have a write, and the third node does not. L crashes. A copy of F and the third node elect a leader
//	that lacks the write.
//
// Nothing in a directory distinguishes a copy from a node that has really moved, and silence proves nothing, because the original may be
// paused or cut off. So every start at a new address is treated as if the original could still be running.
//
// # Addresses
//
// The process that counts as a member is the one at the member's current cluster address. An address becomes current with the entry that
// writes it to the membership, so the log orders the addresses of a member. Both ends of a connection state their addresses in the
// handshake. A Gate lets the messages of a group pass only to and from the current address of each member.
//
// A restart at the same address therefore needs no confirmation from the leader.
//
// # A move
//
//  1. A node that starts at an address other than the one recorded in its directory is a newcomer. It closes its Gate, so it neither votes
//     nor acknowledges anything.
//  2. It asks the leader to make the new address current. If the original answers, the leader refuses, and the newcomer stops.
//  3. The leader cuts the original off (Gate.Reserve), and only then appends the entry with the new address.
//  4. The leader commits that entry and one more, and names the second entry in its answer. Neither the original nor the newcomer has
//     acknowledged these entries.
//  5. The newcomer records the second entry, and opens its Gate. It acknowledges later entries only after it has caught up, and it never
//     votes for a candidate that lacks the entry.
//
// Let M be the majority of step 4. It has every entry that the original has helped to commit, by the argument in package join. Every
// other majority includes a node of M, which refuses candidates that lack the new address. The original never receives the entry with that
// address, so it cannot be elected. A candidate that has the entry contacts only the newcomer, so the original's votes and acknowledgements
// no longer count.
//
// Each group takes these steps separately, because a majority of group 0 says nothing about the log of a data group. A data group accepts
// only the address that the node has in group 0.
//
// # Without a leader
//
// A node that has no leader presents a Claim to every node that it can find, and a leader presents one to the members that reject it.
// The receiver answers with a Verdict (see Case.Decide). That is how
//
//   - newcomers are accepted if the other voters cannot elect a leader without them,
//   - a node that has missed a move learns of it, and
//   - a fenced original, or a member of a copied cluster, learns that it has to stop.
//
// A newcomer that was accepted in this way opens its Gate, and takes steps 2 to 5 once there is a leader. It may then be part of M, so the
// proof above does not apply. That is safe if the newcomer has no original. If it is one of several newcomers that may all be copies,
// nothing proves that their originals have stopped; docs/reference/copy-limits.md describes that limit.
//
// # The same directory
//
// A container that restarts at another address has no original. It proves this with the ID of its lock file, which is the same as at its
// old address (Claim.Vacated). But a directory cannot know whether a copy has run in its place since:
//
//	F stops, and continues at the same address with a copy of its directory. L and F acknowledge a write, and crash. The old directory
//	starts at another address, and elects a leader with the third node.
//
// So after each start, a member exchanges lock IDs with the other members, and they all save them. A newcomer whose lock ID differs from
// the saved one counts as a possible copy (Claim.CheckedAgainst). The ID also covers the directory's path, so a directory that was renamed
// to make room for its copy proves nothing. The scenario above remains possible if the old directory has kept its path, and the third node
// has never heard from the copy.
package fence
