// Package cluster tests a cluster with one group through failovers, restarts and full disks.
package cluster
