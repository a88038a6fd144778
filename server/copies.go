package server

import (
	"sync"
	"time"
)

// This file counts the nodes that have the entries of a group, for WAIT, WAITAOF and min-replicas-to-write. It also checks for full disks.

// disksFull reports whether this node leads, and the disks have no space for writes that need some.
func (g *group) disksFull() bool {
	c := g.srv.cluster()
	return c != nil && c.DisksFull(g.number)
}

// replicaCount caches how many followers the leader has heard from lately. It is counted again after replicaCountAge.
type replicaCount struct {
	mu sync.Mutex
	at time.Time
	n  int
}

const replicaCountAge = 250 * time.Millisecond

// goodReplicas returns how many followers this node, which leads, has heard from within so many seconds.
func (g *group) goodReplicas(seconds int64) int {
	c := &g.replicas
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.at) < replicaCountAge {
		return c.n
	}
	c.at, c.n = now, 0
	for _, other := range g.srv.cluster().Members(g.number) {
		if !other.Leader && other.Known && other.Contact <= time.Duration(seconds)*time.Second {
			c.n++
		}
	}
	return c.n
}

// localCopies returns 1 if this node has the entry at index in its log on disk, and 0 otherwise.
func (g *group) localCopies(index uint64) int64 {
	if c := g.srv.cluster(); c != nil && c.Status(g.number).LastIndex >= index {
		return 1
	}
	return 0
}

// replicasWith returns how many other nodes are certain to have the entry at index, which must be committed.
func (g *group) replicasWith(index uint64) int64 {
	c := g.srv.cluster()
	if c == nil {
		return 0
	}
	var voters, known int64
	for _, other := range c.Members(g.number) {
		if other.Voter {
			voters++
		}
		if other.Known && other.ID != g.srv.nodeID && other.Last >= index {
			known++
		}
	}
	return max(known, voters/2)
}
