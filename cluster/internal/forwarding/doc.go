// Package forwarding sends a follower's writes to the leader, and finds out what became of them.
//
// A write must be applied at most once, even if the connection breaks before the answer arrives. So each frame is sent as a request with a
// unique ID, which includes the leader's term (proposal.RequestID). The leader accepts each ID once, and records it in the entry. The
// follower then has two ways to learn the outcome:
//
//   - The leader answers.
//   - The follower applies the entry from its own log. Or it applies an entry of a later term first, which proves that the request will
//     never be applied.
//
// Until then, the [Forwarder] may safely send the request again. At feature levels that do not support requests, a frame is sent only once,
// and a lost answer leaves the outcome unknown.
//
// A follower that applies the entry first still waits for the answer while one can be expected; see Forwarder.awaitLeader.
//
// Each session has its own Forwarder, which reuses its buffers. A group has one [Route].
package forwarding
