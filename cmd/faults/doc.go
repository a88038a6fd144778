// Package faults runs a cluster of processes while it injects faults that need a kernel: packet loss under real TCP, SIGSTOP, full and
// failing file systems, and nodes that run earlier versions.
//
// It shares its clients and checks, and most faults, with the simulator, which completes many more runs in the same time:
//
//	internal/testbed    a cluster as its operator sees it, whatever runs its nodes
//	internal/workload   the clients, and the checks of what the clients have seen
//	internal/inject     the faults
//	internal/scenario   one run: clients, faults, recovery and checks
//	internal/simulator  nodes in simulated time, and runs that are derived from a seed
//
// This package adds the nodes as processes (packages node and network), and the kinds of runs. docs/internals/faults.md says how to start a
// run, and what each kind can find.
package faults
