// Package migrate implements `redraft migrate`, which moves a running Redis or Valkey server, the old server, into a cluster.
//
// The data does not pass through this process. The cluster replicates the old server (package server/migrator), and this package sends the
// commands that an operator would send, as an ordinary client of both sides:
//
//  1. It checks both sides with commands that change nothing (checks.go, and the files that it names).
//  2. It shows the settings and users that differ, and asks whether to copy them (settings.go, users.go).
//  3. It sends REPLICAOF to the cluster, and waits until the cluster has caught up (replicate.go).
//  4. It compares the data while clients keep writing (compare.go).
//  5. It sends FAILOVER to the old server, which then becomes a replica of the cluster (cutover.go, wayback.go).
//
// The package stores nothing. A run finds out from the two sides how far an earlier run has come, and every step can be repeated. Only
// one run at a time may work on an old server (lock.go).
//
// No message contains a password, or the hash of one.
package migrate
