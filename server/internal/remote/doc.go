// Package remote brings the messages of a data group to the subscribers of a node that has no copy of the group.
//
// The messages of a data group come from SPUBLISH, from PUBLISH in a transaction or a script, and from keyspace events. Every member
// produces the same messages for an entry, so the entry's index says how far a node has got, whichever member it asks:
//
//  1. While a node outside the group has subscribers, each member keeps the group's recent messages in a [Backlog].
//  2. The outside node has a [Cursor]: the index up to which its subscribers have had all messages. Its [Fetcher] always has a request open
//     on a member, for the messages after that index.
//  3. A member answers only if its Backlog has every message after the index. Otherwise, or if the member fails, the Fetcher asks the next
//     one. So an election loses no message, and neither does a lost or repeated request.
//  4. If no member can answer for too long, the node disconnects its subscribers. It also does so whenever the Cursor skips ahead.
//
// Safety rests on steps 3 and 4 alone. If a member is wrong about who has subscribers, it keeps too few messages, knows that, and says so.
//
// Before a subscription begins or ends, [Cursor.CatchUp] makes the Fetcher ask for all messages that have been committed so far.
//
// A node that gets a copy of the group switches to it as soon as the Cursor has reached the copy's last message. When the node drops the
// copy, the Fetcher continues where the copy has stopped.
package remote
