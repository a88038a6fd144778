package faults

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// copyDigests are what a node's copy of a group has recorded at the last RAFT DIGEST.
type copyDigests struct {
	node, index, data string
	state             string // empty if the node runs an earlier version, or has received the entry as part of a snapshot
}

// parseDigests finds the digests of a group in INFO raft.
func parseDigests(id, info string, group int) copyDigests {
	field := func(name string) string {
		_, rest, _ := strings.Cut(info, "\n"+name+":")
		value, _, _ := strings.Cut(rest, "\r")
		return value
	}
	if group == 0 {
		return copyDigests{id, field("raft_digest_index"), field("raft_digest"), field("raft_state_digest")}
	}
	index, data, _ := strings.Cut(field(fmt.Sprint("raft_digest_group", group)), ",digest=")
	_, state, _ := strings.Cut(field(fmt.Sprint("raft_state_digest_group", group)), ",digest=")
	return copyDigests{id, strings.TrimPrefix(index, "index="), data, state}
}

// compareDigests returns an error if two copies of a group differ.
func compareDigests(group int, copies []copyDigests) error {
	for i, a := range copies {
		for _, b := range copies[:i] {
			if a.data != b.data || a.state != b.state && a.state != "" && b.state != "" {
				return fmt.Errorf("the copies of group %d have different digests: %+v and %+v", group, b, a)
			}
		}
	}
	return nil
}

// agree compares the data and the whole replicated state of the nodes: all members of a group compute digests at the same entry.
func (c *cluster) agree() error {
	answer, err := c.askLeader("a digest", "RAFT", "DIGEST")
	if err != nil {
		return err
	}
	list, _ := answer.([]any)
	if len(list) < 2 {
		return fmt.Errorf("RAFT DIGEST: %v", answer)
	}
	err = c.agreeIn(0, fmt.Sprint(list[0]))
	for _, element := range list[2:] {
		recorded, _ := element.([]any)
		if len(recorded) != 3 {
			return fmt.Errorf("RAFT DIGEST: %v", answer)
		}
		group, _ := recorded[0].(int64)
		err = errors.Join(err, c.agreeIn(int(group), fmt.Sprint(recorded[1])))
	}
	return err
}

// agreeIn waits until all members of a group have the digests of the entry at index, and compares them.
func (c *cluster) agreeIn(group int, index string) error {
	var copies []copyDigests
	err := await(fmt.Sprintf("group %d has not reached entry %s", group, index), func() error {
		members, err := c.nodesInGroup(group)
		copies = nil
		for _, n := range members {
			info, err := n.Ask(waitTimeout, "INFO", "raft")
			d := parseDigests(n.ID, fmt.Sprint(info), group)
			if d.index != index {
				return fmt.Errorf("%s is at %q (%v)", n.ID, d.index, err)
			}
			copies = append(copies, d)
		}
		return err
	})
	if err != nil {
		return err
	}
	return compareDigests(group, copies)
}

// nodesInGroup returns the current members of a group. A group that has been dissolved has no members.
func (c *cluster) nodesInGroup(number int) (members []*node.Node, err error) {
	if number == 0 {
		return c.nodes, nil
	}
	groups, err := c.groups()
	for _, g := range groups {
		for _, addr := range g.members {
			if n := c.named(addr); g.number == number && slices.Contains(c.nodes, n) {
				members = append(members, n)
			}
		}
	}
	return members, err
}
