// Package replicafeed connects package replicas, which serves the Redis servers that replicate this node, to the machine and the cluster.
//
// The machine produces the replication stream as it applies entries, so all nodes have the same stream with the same offsets. Even a PING
// for the replicas is therefore a log item.
package replicafeed
