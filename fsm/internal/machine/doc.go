// Package machine is the core of the state machine: the lock, Apply, reads, views and snapshots.
//
// It knows no data type and no feature. Both come from a [Catalog] of components. A [Component] declares commands, parameters and a
// section of the replicated state, and attaches [Hooks] that the machine calls as it works. Components import this package, and it imports
// none of them. Package components has the list.
//
// # The life of an entry
//
// [Machine.Apply] holds the write lock, and takes these steps. The names in parentheses are hooks.
//
//  1. It sets the term, the index and the clock (NewTerm, BeginEntry).
//  2. It removes what has expired (Due, Expire), and the keys of slots that have left the group (Sweep, CatchUp).
//  3. It runs each item. For every command in it, the machine prepares a [Context] and runs the handler, which announces the keys that it
//     changes. [WriteHooks] describes the hooks of this step.
//  4. It runs the pending items that have become ready (AfterItems).
//  5. It ends the entry (EndEntry), and updates the copies of the state that can be read without the lock (Publish, Published).
//
// # Files
//
//	component.go, hooks.go      the interface to components: what a component declares, and what the machine calls
//	catalog.go                  combines components
//	machine.go                  Machine and its locks
//	apply.go, entry.go          the steps above
//	item.go                     decodes and checks items
//	context.go, run.go, host.go what a handler gets, and how it is run within its limits
//	savepoint.go                undoes a script or transaction that has exceeded a limit
//	changes.go, events.go       announce changes of keys to the components, and keyspace events to the node
//	expiry.go                   deletes what has expired
//	guard.go, ownership.go      refuse commands on slots that the group does not own, and on held keys
//	pending.go                  runs items that have waited, and commands on copies of keys
//	tickets.go                  runs the items of relayed commands
//	reading.go, reader.go       reads, which need no entry
//	snapshot.go                 takes and restores snapshots
//	published.go                the copies of the state that can be read without the lock
//	shared.go, cmd_*.go         the state that all groups share, and the few commands that concern the core itself
package machine
