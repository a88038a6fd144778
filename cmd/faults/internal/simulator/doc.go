// Package simulator runs whole clusters in one process, in simulated time, under faults that are derived from a seed.
//
// The nodes come from package server/node, so they run the production code, from the RESP parser to the log. Only what lies beneath
// them is replaced: time comes from testing/synctest, the network is cluster/memnet, and each disk is a simdisk.Disk. The clients, most
// faults and the checks are shared with the runs that use real processes.
//
//	plan.go       what a seed chooses: the cluster, its settings, the workloads and the faults
//	faults.go     the table of faults. Those that only the simulator can inject are in crashes.go, disks.go, links.go, members.go
//	              and clones.go
//	run.go        plays a plan
//	world.go      the machines and the network of a run; machine.go and process.go run one node
//	noise.go      small faults that run alongside the others
//	files.go      checks backups and archives
//	bucket.go     the object store, and restores from it
//	paths.go      counts the rare paths that a run has reached
//	batch.go      plays many runs, each in a process of its own
//
// The simulator is not deterministic. Go does not replay the order in which goroutines run, so the same seed gives the same plan, but not
// the same history. docs/internals/simulator.md says how to run it, and how to read a failure.
package simulator
