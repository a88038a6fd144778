package topology

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

func TestShards(t *testing.T) {
	t.Parallel()
	group := func(number int, home string, set slots.Set, members ...string) clustermap.Group {
		return clustermap.Group{Number: number, Home: home, Slots: set, Members: members, Status: clustermap.Status{Voters: members}}
	}
	m := &clustermap.Map{Epoch: 7, Mode: clustermap.Spread, Roles: []clustermap.Role{{Node: "d", ReplicaOf: 2}}, Groups: []clustermap.Group{
		{Slots: slots.Range(200, slots.Count-1)},
		group(1, "a", slots.Range(0, 99), "a", "b", "c"),
		group(2, "b", slots.Range(100, 199), "b", "a", "d"),
		group(3, "c", slots.Set{}, "c", "a", "b"),
	}}
	for _, c := range []struct{ name, leaders, want string }{ // a letter for each group; a node without a vote is in parentheses
		{"all at home", "aabc", "a[{0 99} {200 16383}] (e); b[{100 199}] d; c[]"},
		{"group 0 at a replica", "dabc", "a[{0 99}]; b[{100 199}]; c[]; d[{200 16383}] (e)"},
		{"a master of two groups", "aaac", "a[{0 16383}] b d (e); c[]"},
		{"a replica leads", "aadb", "a[{0 99} {200 16383}] (e); c[]; d[{100 199}] b"},
		{"a leader was removed", "aaxc", "a[{0 99} {200 16383}] (e); b[{100 199}] d; c[]"},
	} {
		root := Group{Term: 2, Leader: c.leaders[:1]}
		for id := range strings.SplitSeq("abcde", "") {
			root.Nodes = append(root.Nodes, Node{ID: id})
		}
		var texts []string
		var epoch uint64
		for _, g := range Shards(m, root, func(g *clustermap.Group) (string, bool) { return c.leaders[g.Number:][:1], false }) {
			text := g.Leader + fmt.Sprint(g.Slots)
			for _, n := range g.Nodes[1:] {
				text += map[bool]string{true: " " + n.ID, false: " (" + n.ID + ")"}[n.Voter]
			}
			texts = append(texts, text)
			if g.Term <= epoch {
				t.Errorf("%s: the epoch %d follows %d", c.name, g.Term, epoch)
			}
			epoch = g.Term
		}
		if got := strings.Join(texts, "; "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
