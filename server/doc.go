// Package server serves Redis clients. It owns the listeners, the periodic work and the shutdown, and it wires together the packages in
// server/internal, which do the rest. A command takes this path:
//
//	bytes → clientconn → session: command table → gates (checks of arity, rights, the node's state, and so on)
//	    command about the connection   its handler in session
//	    command about the node         its handler in admin or info
//	    command on data                router → this node's copy of a group (groups), or another node (relayhost)
//
// In the following table, a package may import only the packages in the rows below it:
//
//	admin, info              the commands about the node and the cluster
//	changes                  the change feed
//	session, relayhost       a client of this node; a client whose commands another node relays
//	router, health           where a command runs; the checks for probes
//	replicafeed              the stream for Redis replicas
//	leaders                  who leads which group
//	groups                   this node's copies of Raft groups
//	core                     what all parts share
//
// Start reading at New, and at commands.go for the list of commands.
//
// The server needs the Machine from the start, and the Cluster later. So startup has three stages:
//
//  1. Until Attach, commands get -LOADING, as in Redis.
//  2. Then the Machine has the data from this node's disk, which may be stale. Stale reads are served. Other commands wait for Ready, or
//     get an error after request-timeout.
//  3. Once Ready is called, the node has everything that the cluster had acknowledged when the node started. All commands are served.
//
// Clients see the first two stages only if they last for longer than three seconds.
package server
