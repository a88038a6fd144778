// Package faults runs a cluster while it injects faults, and checks what the clients of the cluster observed.
//
// A [Run] has four parts:
//
//   - [cluster]: the nodes as processes (package node), with a network between them that can be
//     disturbed (package network);
//   - [worker]: clients that read and write through all nodes, and record the commands and their replies
//     (package history). Those of a [pipeliner] send mixed pipelines, and share connections. Others write
//     indexed documents, and search for them. Some repeat their writes with tokens (package retry), and one applies
//     the change feed to a redis-server (package mirror);
//   - [injector]: injects one fault after the other, of a [Kind], by a schedule drawn from the seed;
//   - the checks: when all faults are over, every node must recover by itself and have the same data,
//     and the history must be possible under the consistency levels that the clients used.
//
// In a run of one of [SpreadKinds], the cluster is spread over several groups. An [operator] keeps slots moving, the injector can hold a
// mover before a [step] of a move, and the checks include the owners and the digests of all slots.
//
// docs/internals/faults.md says how to start it, and what each kind of fault can find.
package faults
