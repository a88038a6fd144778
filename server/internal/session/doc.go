// Package session serves the connections of Redis clients. A Host holds all the sessions of a node. Start reading at driver.turn.
//
// The workers of an event loop serve the connections in turns (package eventloop). During a turn the worker owns the session, and executes
// a batch, which is the set of commands that arrived together:
//
//  1. Each command is looked up (lookup.go), and must pass the gates (gates.go): arity, rights, the state of the node, and so on.
//  2. After MULTI, it is queued (multi.go).
//  3. A command on data joins the pending request (requests.go). Package router runs that request, so a session knows nothing of proposals
//     or relays. If the last request of a batch waits for the log, the turn ends, and the request's outcome triggers the next turn.
//  4. Any other command has a handler, which runs after the pending request (pipeline.go).
//  5. The replies are sent together (writer.go).
//
// Connection commands, such as AUTH, CLIENT and SUBSCRIBE, are in the files cmd_*.go. Other packages declare a command with a Handler, and
// with Hooks if the generic code has to treat it specially. Those packages see the client only as a Caller.
//
// Lower-level packages see a session through small adapters: routed for the router, receiver for pushed messages, monitorClient for
// MONITOR, and replicaConn for the replication stream.
package session
