package testbed

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Digests are the digests that a node's copy of a group recorded at the last RAFT DIGEST.
type Digests struct {
	Node, Index, Data string
	State             string // empty if the node runs an earlier version, or has received the entry as part of a snapshot
}

// ParseDigests extracts a group's digests from info, the reply to INFO raft from the node with the given ID.
func ParseDigests(id, info string, group int) Digests {
	field := func(name string) string {
		_, rest, _ := strings.Cut(info, "\n"+name+":")
		value, _, _ := strings.Cut(rest, "\r")
		return value
	}
	if group == 0 {
		return Digests{id, field("raft_digest_index"), field("raft_digest"), field("raft_state_digest")}
	}
	index, data, _ := strings.Cut(field(fmt.Sprint("raft_digest_group", group)), ",digest=")
	_, state, _ := strings.Cut(field(fmt.Sprint("raft_state_digest_group", group)), ",digest=")
	return Digests{id, strings.TrimPrefix(index, "index="), data, state}
}

// DigestedGroups returns the numbers of the groups for which INFO raft has digests.
func DigestedGroups(info string) []int {
	groups := []int{0}
	for _, rest := range strings.Split(info, "\nraft_digest_group")[1:] {
		digits, _, _ := strings.Cut(rest, ":")
		if number, err := strconv.Atoi(digits); err == nil {
			groups = append(groups, number)
		}
	}
	return groups
}

// CompareDigests returns an error if two copies of a group differ.
func CompareDigests(group int, copies []Digests) error {
	for i, a := range copies {
		for _, b := range copies[:i] {
			bothHaveState := a.State != "" && b.State != ""
			if a.Data != b.Data || (bothHaveState && a.State != b.State) {
				return fmt.Errorf("the copies of group %d have different digests: %+v and %+v", group, b, a)
			}
		}
	}
	return nil
}

// Agree returns an error unless the members of each group have the same data and replicated state. It makes them compute digests at the
// same entry, and compares the digests.
func (c *Cluster) Agree() error {
	answer, err := c.AskLeader("a digest", "RAFT", "DIGEST")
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
func (c *Cluster) agreeIn(group int, index string) error {
	var copies []Digests
	err := Await(fmt.Sprintf("group %d has not reached entry %s", group, index), func() error {
		members, err := c.nodesInGroup(group)
		copies = nil
		for _, n := range members {
			info, err := n.Ask(Timeout, "INFO", "raft")
			d := ParseDigests(n.ID, fmt.Sprint(info), group)
			if d.Index != index {
				return fmt.Errorf("%s is at %q (%v)", n.ID, d.Index, err)
			}
			copies = append(copies, d)
		}
		return err
	})
	if err != nil {
		return err
	}
	return CompareDigests(group, copies)
}

// nodesInGroup returns the current members of a group. A group that has been dissolved has no members.
func (c *Cluster) nodesInGroup(number int) (members []*Node, err error) {
	if number == 0 {
		return c.Nodes, nil
	}
	groups, err := c.Groups()
	for _, g := range groups {
		for _, addr := range g.Members {
			if n := c.Named(addr); g.Number == number && slices.Contains(c.Nodes, n) {
				members = append(members, n)
			}
		}
	}
	return members, err
}
