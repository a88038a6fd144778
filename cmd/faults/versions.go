package faults

import (
	"math/rand/v2"
	"strconv"
)

// mixVersions gives the program old to the first node, and to a random part of the others, but not to all. The first node creates the
// cluster at its own feature level, so an older node could not join a newer one.
func (c *cluster) mixVersions(rnd *rand.Rand, old string) {
	c.nodes[0].Bin = old
	others := c.nodes[1:]
	for _, i := range rnd.Perm(len(others))[:rnd.IntN(len(others))] {
		others[i].Bin = old
	}
}

// featureLevel returns the feature level of the cluster, or 0 if its first node is too old to have one.
func (c *cluster) featureLevel() (int, error) {
	status, err := c.askFirst("RAFT", "STATUS")
	level, _ := strconv.Atoi(textField(status, "feature_level"))
	return level, err
}

// oldNodes returns the ids of the nodes that have the older program.
func (c *cluster) oldNodes() []string {
	var list []string
	for _, n := range c.nodes {
		if n.Bin != c.bin {
			list = append(list, n.ID)
		}
	}
	return list
}
