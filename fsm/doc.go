// Package fsm is the replicated state machine: all data, and the commands on them.
//
// A Machine applies the entries of the log. An entry consists of items, each of which is a command, and of the leader's clock and
// a random seed. The state depends on nothing else. So all nodes that have applied the same entries have the same data, down to
// the encodings of values and the order in which SCAN returns keys, and give the same replies. That is why there is no clock,
// random source, goroutine or I/O in this package and those below it.
//
// Commands that only read run on one node, without an entry (Machine.Read).
//
// Each Raft group has a Machine of its own. In a spread cluster, a Machine refuses commands on slots that its group does not own.
//
// The commands on keys are in the packages below internal/types, one for each data type. They know the machine only through package
// internal/call.
//
// # Files
//
//	machine.go                     Machine, which applies entries
//	reading.go                     Machine.Read, and how long entries wait for reads
//	state.go                       the replicated state
//	view.go, restore.go            write it to a snapshot, and read it
//	context.go, host.go            what the machine adds to the context of a command
//	changes.go                     announces every change of keys
//	replicate.go, feed.go          pass the changes on to Redis replicas and to the change feed
//	cmd_*.go                       commands on databases, scripts and the machine, each declared next to its handler
//	work.go                        limits the work of a command
//	blocking.go, waiter.go         blocking commands, such as BLPOP
//	tail.go                        XREAD BLOCK, which needs no entry
//	transaction.go, watch.go       MULTI and WATCH
//	scripting.go                   the commands that scripts call
//	parameters.go, level.go        replicated parameters, and the feature level
//	ownership.go, guard.go         the slots of the group, and the refusal of commands on others
//	cmd_move.go, sender.go         move slots to another group
//	clustermap.go, shared.go       the cluster map, and the state that all groups share
//	internal.go                    commands that nodes propose and clients cannot send
package fsm
