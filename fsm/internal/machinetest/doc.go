// Package machinetest helps to test the state machine and its components. Only tests may import it.
//
// A [Log] applies entries to a machine, as a cluster with one node does:
//
//	l := machinetest.NewLatestLog(t)
//	l.Says("OK", "SET k v PX 100")
//	l.Stamp += 101
//	l.Says(":0", "EXISTS k")
//
// The package imports fsm, and so all components. A test that uses it must therefore be in an external test package, such as tokens_test.
//
// # Files
//
//	log.go, items.go, replies.go    run commands and items, and read their replies
//	snapshots.go                    restart a machine, and compare two machines
//	shared.go, moves.go             data groups, and moves of slots between them
//	transcript.go                   runs transcripts, and defines the -rewrite flag
//	data.go, random.go, workload.go generate values, and random commands that use them
//	redis.go                        starts a redis-server to compare with
//
// Most of the other files stand in for a part of the node: a waiting client, a replica, a consumer of the change feed, and so on.
package machinetest
