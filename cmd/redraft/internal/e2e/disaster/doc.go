// Package disaster tests the archive in a bucket: what a cluster uploads, and how a new cluster is restored from it after all nodes are lost.
package disaster
