package groups

import (
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/internal/core"
)

// This file counts the nodes that have the entries of a group, for WAIT, WAITAOF and min-replicas-to-write. It also checks for full disks.

// DisksFull reports whether this node leads the group, and has to refuse writes that need disk space because the disks are full.
func (g *Copy) DisksFull() bool {
	c := g.node.Cluster()
	return c != nil && c.DisksFull(g.Number)
}

// replicaCount caches how many followers count for min-replicas-to-write. They are counted again after replicaCountAge.
//
// A follower counts only after it has caught up once, like a Redis replica after its first sync. It may then fall behind, as long as it
// answers. If it loses its data, it has to catch up again.
type replicaCount struct {
	mu sync.Mutex
	at time.Time
	n  int
	// applied holds this node's applied index in each of the last three seconds, the oldest first. A follower has caught up when its log
	// reaches applied[0]. The current index would be too strict, because a follower's status is up to a second old.
	applied [3]uint64
	// caughtUp holds the followers that have caught up, by ID, with the highest committed index that each is known to have had.
	caughtUp map[string]uint64
}

const replicaCountAge = 250 * time.Millisecond

// WatchReplicas keeps the state of replicaCount current while there are no writes. The server calls it every second.
func (g *Copy) WatchReplicas() {
	cluster := g.node.Cluster()
	if cluster == nil {
		return
	}
	required, seconds := g.node.Machine.MinReplicas()
	enforced := required > 0 && g.Leads()
	g.replicas.addSecond(cluster.Status(g.Number).Applied, enforced)
	if enforced {
		g.GoodReplicas(seconds)
	}
}

// addSecond records this node's applied index. enforced is true if the node leads and min-replicas-to-write is set. If it is false,
// addSecond forgets which followers have caught up.
func (c *replicaCount) addSecond(applied uint64, enforced bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	copy(c.applied[:], c.applied[1:])
	c.applied[len(c.applied)-1] = applied
	if !enforced {
		c.caughtUp = nil
	}
}

// GoodReplicas returns how many followers have caught up and have answered this node, the leader, within the given number of seconds.
func (g *Copy) GoodReplicas(seconds int64) int {
	c := &g.replicas
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.at) < replicaCountAge {
		return c.n
	}
	c.at = now
	c.n = 0
	caughtUp := map[string]uint64{}
	for _, other := range g.node.Cluster().Members(g.Number) {
		if other.Leader || !other.Known {
			continue
		}
		minIndex := c.applied[0]
		if hadIndex, ok := c.caughtUp[other.ID]; ok { // that entry was committed, so a shorter log means that data was lost
			minIndex = hadIndex
		}
		if other.Last < max(minIndex, 1) {
			continue
		}
		caughtUp[other.ID] = max(minIndex, other.Applied)
		if other.Contact <= time.Duration(seconds)*time.Second {
			c.n++
		}
	}
	c.caughtUp = caughtUp
	return c.n
}

// LocalCopies returns 1 if this node has the entry at index in its log on disk, and 0 otherwise.
func (g *Copy) LocalCopies(index uint64) int64 {
	if c := g.node.Cluster(); c != nil && c.Status(g.Number).LastIndex >= index {
		return 1
	}
	return 0
}

// AskReplicas asks the other nodes whether they have the entry at index, for a later ReplicasWith. It does not block.
func (g *Copy) AskReplicas(index uint64) {
	if c, ok := g.node.Cluster().(core.EntryAsker); ok {
		c.AskForEntry(g.Number, index)
	}
}

// ReplicasWith returns how many other nodes are certain to have the entry at index, which must be committed.
func (g *Copy) ReplicasWith(index uint64) int64 {
	c := g.node.Cluster()
	if c == nil {
		return 0
	}
	var voters, known int64
	for _, other := range c.Members(g.Number) {
		if other.Voter {
			voters++
		}
		if other.Known && other.ID != g.node.ID && other.Last >= index {
			known++
		}
	}
	return max(known, voters/2) // a committed entry is on a majority of the voters, so at least voters/2 other nodes have it
}
