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

// replicaCount caches how many followers count for min-replicas-to-write. They are counted again after replicaCountAge.
//
// A follower counts only after it has caught up once, like a replica of Redis after its first sync. It may then fall behind, as long as it
// answers. If it loses its data, it has to catch up again.
type replicaCount struct {
	mu sync.Mutex
	at time.Time
	n  int
	// applied has this node's applied index in each of the last three seconds, the oldest first. A follower has caught up when its log
	// reaches applied[0]. The present index would be too strict, because a follower's status is up to a second old.
	applied [3]uint64
	// caughtUp has the followers that have caught up, by ID, with the highest committed index that each is known to have had.
	caughtUp map[string]uint64
}

const replicaCountAge = 250 * time.Millisecond

// watchReplicas keeps the state of replicaCount current while there are no writes. tick calls it every second.
func (g *group) watchReplicas() {
	cluster := g.srv.cluster()
	if cluster == nil {
		return
	}
	least, seconds := g.srv.machine.MinReplicas()
	counts := least > 0 && g.leads()
	g.replicas.addSecond(cluster.Status(g.number).Applied, counts)
	if counts {
		g.goodReplicas(seconds)
	}
}

// addSecond records this node's applied index. counts says whether the node leads and min-replicas-to-write is set. If not, addSecond
// forgets which followers have caught up.
func (c *replicaCount) addSecond(applied uint64, counts bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	copy(c.applied[:], c.applied[1:])
	c.applied[len(c.applied)-1] = applied
	if !counts {
		c.caughtUp = nil
	}
}

// goodReplicas returns how many followers have caught up, and have answered this node, which leads, within so many seconds.
func (g *group) goodReplicas(seconds int64) int {
	c := &g.replicas
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.at) < replicaCountAge {
		return c.n
	}
	c.at, c.n = now, 0
	caughtUp := map[string]uint64{}
	for _, other := range g.srv.cluster().Members(g.number) {
		if other.Leader || !other.Known {
			continue
		}
		needs := c.applied[0]
		if had, ok := c.caughtUp[other.ID]; ok { // had was committed, so a shorter log means that the follower has lost data
			needs = had
		}
		if other.Last < max(needs, 1) {
			continue
		}
		caughtUp[other.ID] = max(needs, other.Applied)
		if other.Contact <= time.Duration(seconds)*time.Second {
			c.n++
		}
	}
	c.caughtUp = caughtUp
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
