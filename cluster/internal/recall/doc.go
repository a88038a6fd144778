// Package recall finds out whether a running cluster has a member at the address of a node that is about to create a new cluster. That
// happens when the directory of a member is emptied, or filled from a backup. If the node went ahead, clients would see two masters.
//
// The node does not know the other members, but they know its address, and keep trying to connect to it. So the node listens for them
// before it creates its cluster.
//
// # The steps
//
//  1. The node opens its cluster port as a node without a cluster, and executes no requests. It does not count towards any majority.
//  2. A node that connects gives it a hint: the address of a node that may be the leader.
//  3. The node queries that address (Options.Ask). Both sides prove that they know the secret. The other node must have a majority of the
//     voters confirm that it is the leader. So neither a minority nor a leader that has just lost its majority stops the node.
//  4. If no leader is found within Options.Wait, the node closes the port with all its connections, and creates its cluster. From then on
//     it refuses the other cluster in the handshake, and nothing that the other cluster sends has an effect.
//
// The other members may be holding an election, if this node was their leader. So once any node of a cluster has connected, the wait is
// longer.
//
// # Hints
// A connecting node expects the ID of the member at this address, and aborts the handshake if it finds a different ID.
//
//   - If the node has that id, the leader's AppendEntries carries the leader's address. But a leader that has found the member still
//     starting up sends no AppendEntries until its ping succeeds. So pings get an empty answer, which no version mistakes for a status.
//   - If the node has a different id, the leader sends a Notice.
//   - A leader of an earlier version sends no Notice. So the node also tries the host from which a connection comes, with its own port.
//     This does not find such a leader if its cluster port differs.
package recall
