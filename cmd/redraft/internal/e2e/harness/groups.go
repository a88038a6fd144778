package harness

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Group is an element of the reply to RAFT GROUPS. Nodes are named by their client addresses.
type Group struct {
	Number                   int
	Slots, Incoming          slots.Set
	Home, Leader             string
	Members, Voters, Leaving []string
	Term, Applied, Keys      int64 // Applied and Keys are -1 if the asked node has no copy of the group
}

// String describes the group for a failure message.
func (g Group) String() string {
	return fmt.Sprintf("{group %d, slots %q, incoming %q, home %s, leader %s, members %v, voters %v, leaving %v, keys %d}",
		g.Number, g.Slots.String(), g.Incoming.String(), g.Home, g.Leader, g.Members, g.Voters, g.Leaving, g.Keys)
}

// Groups returns the groups as a node sees them, beginning with group 0.
func (p *Node) Groups() (groups []Group, err error) {
	answer, err := p.Ask("RAFT", "GROUPS")
	list, _ := answer.([]any)
	for _, group := range list {
		g := Group{Number: int(client.Field(group, "group").(int64)), Home: client.Field(group, "home").(string),
			Leader:  client.Field(group, "leader").(string),
			Members: SortedTexts(client.Field(group, "members")), Voters: SortedTexts(client.Field(group, "voters")),
			Leaving: SortedTexts(client.Field(group, "leaving")),
			Term:    client.Field(group, "term").(int64), Applied: client.Field(group, "applied").(int64), Keys: client.Field(group, "keys").(int64)}
		err = errors.Join(err, g.Slots.UnmarshalText([]byte(client.Field(group, "slots").(string))),
			g.Incoming.UnmarshalText([]byte(client.Field(group, "incoming").(string))))
		groups = append(groups, g)
	}
	return groups, err
}

// Groups returns the groups as the first running node sees them.
func (c *SpreadCluster) Groups() []Group {
	c.T.Helper()
	groups, err := c.Running()[0].Groups()
	if err != nil {
		c.T.Fatal(err)
	}
	return groups
}

// Find returns the first group that matches. If there is none, it fails the test with "no group has", followed by description.
func (c *SpreadCluster) Find(description string, match func(Group) bool) Group {
	c.T.Helper()
	groups := c.Groups()
	i := slices.IndexFunc(groups, match)
	if i < 0 {
		c.T.Fatalf("no group has %s: %v", description, groups)
	}
	return groups[i]
}

// Home returns the home group of a node.
func (c *SpreadCluster) Home(p *Node) Group {
	c.T.Helper()
	return c.Find("the home "+p.Name, func(g Group) bool { return g.Home == p.Addr })
}

// NodeWithHomeNotOn returns a node whose home group has no copy on p.
func (c *SpreadCluster) NodeWithHomeNotOn(p *Node) *Node {
	c.T.Helper()
	return c.Node(c.Find("no copy at "+p.Name, func(g Group) bool { return !slices.Contains(g.Members, p.Addr) }).Home)
}

// Owner returns the group that has the slot of a key.
func (c *SpreadCluster) Owner(key string) Group {
	c.T.Helper()
	return c.Find("the key "+key, func(g Group) bool { return g.Slots.Has(KeySlot(key)) })
}

// KeyAt returns a key that begins with prefix, and belongs to the home group of a node.
func (c *SpreadCluster) KeyAt(p *Node, prefix string) string {
	c.T.Helper()
	return c.KeyIn(c.Home(p), prefix)
}

// KeyIn returns a key that begins with prefix, and belongs to a group.
func (c *SpreadCluster) KeyIn(g Group, prefix string) string {
	c.T.Helper()
	for i := 0; !g.Slots.IsEmpty(); i++ {
		if key := prefix + strconv.Itoa(i); g.Slots.Has(KeySlot(key)) {
			return key
		}
	}
	c.T.Fatalf("group %d has no slots", g.Number)
	return ""
}

// KeySlot returns the slot of a key.
func KeySlot(key string) int { return int(command.Slot([]byte(key))) }
