// Package router runs the commands of a client in the groups that have their keys.
//
// A Request is an ordered run of Calls, of any kinds. One loop (Request.run) works on it in rounds:
//
//  1. plan gives each group its calls as a batch, and chooses a target for each batch: this node's copy of the group, or a member behind
//     a relay. A cluster with one group has one batch.
//  2. advance runs the first calls of the request as far as they need no other node, such as reads on the leader.
//  3. send starts all batches at once. A copy makes one proposal of its writes and of the reads between them.
//  4. receive waits for the outcomes.
//  5. advance passes the replies on, in the order of the request. On its way it runs the reads that had no write behind them.
//  6. If the next call was refused, because its slot moves or its group has no leader, pauseIfRefused waits for a change.
//
// Most requests take one round. A command for several groups, such as MGET or DBSIZE, has a round of its own, in which it makes a request
// of its parts (fanout.go).
//
// # Order
//
// The calls of one slot take effect in their order, and with one group all calls do. Three rules see to that:
//
//   - A client has at most one proposal in flight for each group. An entry may end early, and the rest of a proposal is then applied
//     after later entries (cluster/proposal). A second proposal could overtake it.
//   - A call runs outside of the log only when all calls before it are answered, and no later write of its batch was sent.
//   - A refused call has had no effect, and nothing that must follow it overtakes it (ordering.go).
//
// # Pushed messages
//
// A client must not get the invalidation of a key before the reply that it caches. So a request whose replies are cached has either
// only reads, which are answered as they run, or only writes, between whose replies no message is sent. See Client.Mixes.
package router
