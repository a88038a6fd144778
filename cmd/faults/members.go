package faults

import (
	"errors"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// changePatience is how long the injector retries a change of the membership.
const changePatience = 5 * time.Second

// changeMembers changes the membership: it transfers the leadership, takes away a node's vote and gives it back, or removes a
// node and adds it again with an empty directory.
func (i *injector) changeMembers() {
	switch i.rnd.IntN(3) {
	case 0:
		i.transfer()
	case 1:
		i.demoteOne()
	default:
		i.replaceOne()
	}
}

// transfer transfers the leadership to the most up-to-date node, or to a random one.
func (i *injector) transfer() {
	words := []string{"RAFT", "TRANSFER"}
	if i.chance(50) {
		words = append(words, i.nodes[i.rnd.IntN(len(i.nodes))].ID)
	}
	if n := i.administered(); n != nil {
		_, err := n.Ask(waitTimeout, words...)
		i.note("%v at %s: %v", words, n.ID, err)
	}
}

// demoteOne takes away a node's vote for a while.
func (i *injector) demoteOne() {
	n := i.nodes[i.rnd.IntN(len(i.nodes))]
	i.change("DEMOTE", n)
	i.wait(i.between(100*time.Millisecond, 2*time.Second))
	i.change("PROMOTE", n)
}

// replaceOne removes a node and adds it again with an empty directory. It empties the directory only if the removal was
// acknowledged: as long as the node's vote may count, the node must not forget it.
func (i *injector) replaceOne() {
	n := i.nodes[i.rnd.IntN(len(i.nodes))]
	if !i.change("REMOVE", n) {
		return
	}
	i.wait(i.between(0, time.Second))
	i.note("start %s with an empty directory", n.ID)
	i.recordError(i.renew(n))
}

// administered returns the node that gets a command about the members: the leader, or any node, which forwards it. It returns nil if
// nobody leads, or if the chosen node does not run.
func (i *injector) administered() *node.Node {
	n := i.leader()
	if n != nil && i.chance(50) {
		n = i.nodes[i.rnd.IntN(len(i.nodes))]
	}
	if n == nil || !n.Answers() {
		return nil
	}
	return n
}

// change asks for a change of the membership until it is acknowledged or the time is over. It waits for each answer: a node that is still
// looking for the leader could otherwise make the change after the cluster has been healed.
func (i *injector) change(verb string, n *node.Node) bool {
	err := errors.New("nobody leads")
	for till := time.Now().Add(changePatience); time.Now().Before(till); time.Sleep(50 * time.Millisecond) {
		at := i.administered()
		if at == nil {
			continue
		}
		if _, err = at.Ask(waitTimeout, "RAFT", verb, n.ID); err == nil {
			i.note("%s %s at %s", verb, n.ID, at.ID)
			return true
		}
	}
	i.note("%s %s failed: %v", verb, n.ID, err)
	return false
}

// renew kills a node and starts it with an empty directory. A node with an older program gets the new one, because the cluster may
// have raised its feature level without the node.
func (c *cluster) renew(n *node.Node) error {
	n.Kill()
	n.Bin = c.bin
	return errors.Join(n.Empty(), n.Start())
}

// readmit adds the nodes again that are not members: a removal may have been made although its acknowledgement was
// lost. All faults are over by then, and the successful write after the list of members was read shows that the
// removal is committed.
func (c *cluster) readmit() error {
	var members []any
	err := await("the membership", func() error {
		leads := c.leader()
		if leads == nil {
			return errors.New("nobody leads")
		}
		answer, err := leads.Ask(waitTimeout, "RAFT", "MEMBERS")
		if err == nil {
			members, _ = answer.([]any)
			_, err = leads.Ask(waitTimeout, "RAFT", "DIGEST") // on the same leader; on another one it would prove nothing
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, n := range c.nodes {
		in := func(m any) bool { return node.Field(m, "id") == n.ID }
		if !slices.ContainsFunc(members, in) {
			if err := c.renew(n); err != nil {
				return err
			}
		}
	}
	return nil
}
