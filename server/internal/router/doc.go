// Package router runs the commands of a client in the groups that own their keys.
//
// A Request is an ordered sequence of Calls of any kind. One loop (Request.run) processes it in rounds:
//
//  1. plan puts each group's calls into a batch, and chooses a target for each batch: this node's copy of the group, or a member of the
//     group reached through a relay. A cluster with one group has one batch.
//  2. advance runs the leading calls of the request that need no other node, such as reads on the leader.
//  3. send starts all batches at the same time. A copy combines its writes, and the reads between them, into one proposal.
//     Such reads are said to travel with the writes.
//  4. receive waits for the outcomes.
//  5. advance passes the replies on in the order of the request. Along the way it runs the reads that come after the last write.
//  6. If a member has failed, recoverLost asks another one what has become of its calls.
//  7. If the next call was refused, because its slot is moving or its group has no leader, pauseIfRefused waits for a change.
//
// Most requests take one round, unless they write to several groups. A command that spans several groups, such as MGET or DBSIZE, gets a round of its own, in which it is split
// into pieces that run as a nested request (fanout.go).
//
// # Order
//
// The calls of a plain connection take effect in order, even in different groups (sequence.go). In cluster mode, those for the same slot do.
// Within a group, three rules ensure this:
//
//   - A client has at most one proposal in flight per group. An entry may end early, and the rest of a proposal is then applied after later
//     entries (cluster/proposal). A second proposal could overtake that remainder.
//   - A call runs outside the log only when all earlier calls have been answered, and no later write of its batch has been sent.
//   - A refused call has had no effect, and is not overtaken by any call that must run after it (ordering.go).
//
// # Pushed messages
//
// A client must not receive the invalidation of a key before the reply that it caches. So a request whose replies are cached contains
// either only reads, which are answered as they run, or only writes, with no messages sent between their replies. See Client.Mixes.
package router
