// Package cluster tests a cluster with one group through failovers and restarts.
package cluster
