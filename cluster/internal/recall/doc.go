// Package recall finds out whether another cluster has a member at the address of a node that is about to create a new cluster. That
// happens when the directory of a member is emptied, or filled from a backup. If the node went ahead, clients would see two masters.
//
// The node does not know the other members, but they know its address, and keep trying to connect to it. So the node listens for them
// before it creates its cluster.
//
// # The steps
//
//  1. The node opens its cluster port as a node without a cluster, and executes no requests. It does not count towards any majority.
//  2. A member that is starting, or that finds the wrong node at the address, sends a Notice with all members. Both sides have proved that
//     they know the secret, so the Notice is a claim.
//  3. Any other connection gives the node a hint: the address of a node that may be a member. The node asks there for the members
//     (Options.Ask), and an answer that lists it is a claim too.
//  4. If there is no claim within Options.Wait, the node closes the port with all its connections, and creates its cluster. From then on
//     it refuses the other cluster in the handshake. Only a Notice still reaches it; see cluster/lateclaim.go.
//
// The other members may be starting, or holding an election. So once any node of a cluster has connected, the wait is longer.
//
// # Clusters that replace another
//
// An operator who runs `redraft recover` or `redraft restore` has given up the old cluster, and what is left of it must not stop the new
// one. So with Options.NeedsLeader a Notice is only a hint, and the asked node must have a majority confirm that it is the leader.
//
// # Hints
//
// A connecting node expects the ID of the member at this address, and aborts the handshake if it finds a different ID.
//
//   - If the node has that ID, the leader's AppendEntries carries the leader's address. But a leader that has found the member still
//     starting up sends no AppendEntries until its ping succeeds. So pings get an empty answer, which no version mistakes for a status.
//   - Up to version 0.3, only a leader sends a Notice, and without the members. But a member without a leader searches for the others,
//     whatever their IDs are, and the handshake carries its address.
//   - A leader of a still earlier version sends no Notice. So the node also tries the host from which a connection comes, with its own
//     port. This does not find such a leader if its cluster port differs.
package recall
