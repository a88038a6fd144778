package testbed

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// Heal ends all faults and starts the nodes that are down. Then it waits until all nodes have caught up and are voters. The error says
// which node does not recover.
func (c *Cluster) Heal() error {
	c.Journal.Note("all faults end")
	if err := c.Network.Heal(); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		n.Resume()
		if err := errors.Join(n.SetClock(0), n.FreeDisk()); err != nil {
			return err
		}
		if n.Ended() {
			if err := n.Start(); err != nil {
				return err
			}
		}
	}
	if err := c.Recover(); err != nil {
		return err
	}
	if !c.Spread {
		return nil
	}
	return c.Settle()
}

// Recover waits until all nodes are members that have caught up. Unless the cluster is sharded, it also waits until they are voters. It
// undoes any removals and demotions that the test has requested. No fault may be active.
func (c *Cluster) Recover() error {
	if err := c.readmit(); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		if err := Await(n.ID+" does not come back", n.Revive); err != nil {
			return err
		}
	}
	if c.Spread {
		return nil
	}
	for _, n := range c.Nodes {
		if !n.MayBeDemoted {
			continue
		}
		if _, err := c.AskLeader("the vote of "+n.ID, "RAFT", "PROMOTE", n.ID); err != nil {
			return err
		}
		n.MayBeDemoted = false
	}
	return c.AwaitVoters()
}

// AwaitVoters waits until every node is a voter. In a sharded cluster, the voters that group 0 keeps are enough.
func (c *Cluster) AwaitVoters() error {
	want := len(c.Nodes)
	if c.Spread {
		want = min(want, c.rootVoters())
	}
	return Await("the votes", func() error {
		members, err := c.Nodes[0].Ask(Timeout, "RAFT", "MEMBERS")
		if err != nil {
			return err
		}
		list, _ := members.([]any)
		voters := slices.DeleteFunc(list, func(m any) bool { return node.Field(m, "voter") != int64(1) })
		if len(voters) < want {
			return fmt.Errorf("%d of %d nodes have one", len(voters), len(c.Nodes))
		}
		return nil
	})
}

// readmit re-adds the nodes that the test has removed. No fault may be active. A removal may have taken effect even though its
// acknowledgement was lost, so readmit asks the leader for the list of members. It then sends a write, whose success shows that the list is
// committed.
func (c *Cluster) readmit() error {
	var members []any
	err := Await("the membership", func() error {
		leader := c.Leader()
		if leader == nil {
			return ErrNoLeader
		}
		answer, err := leader.Ask(Timeout, "RAFT", "MEMBERS")
		if err == nil {
			members, _ = answer.([]any)
			_, err = leader.Ask(Timeout, "RAFT", "DIGEST") // on the same leader; on another one it would prove nothing
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, n := range c.Nodes {
		isMember := slices.ContainsFunc(members, func(m any) bool { return node.Field(m, "id") == n.ID })
		wasRemoved := n.MayBeRemoved && !isMember
		n.MayBeRemoved = false
		if !wasRemoved {
			continue
		}
		c.Journal.Note("%s is not a member, and starts with an empty directory", n.ID)
		if err := n.Replace(); err != nil {
			return err
		}
	}
	return nil
}
