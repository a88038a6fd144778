// Package call provides what the handler of a command works with: the Context of one call, and the helpers that several families of commands
// share. The families are the packages below fsm/internal/types. They import this package, but not each other. Only search, which has state
// of its own, also imports package machine.
//
// A handler takes these steps, in this order:
//
//  1. It parses Context.Args, and looks up its keys (lookup.go).
//  2. It counts its work (work.go). Counting or a lookup may stop the handler, so it must not have changed or answered anything yet.
//  3. It changes Context.DB, announces each changed key (change.go), and publishes keyspace events (event.go).
//  4. It writes one reply to Context.Out.
//
// The machine prepares the Context before the handler runs, and afterwards calls the command's Replicator (replicate.go).
package call
