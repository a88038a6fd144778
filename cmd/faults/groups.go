package faults

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// group is a group as the cluster map has it. Nodes are named by the addresses that they announce to clients.
type group struct {
	number           int
	slots, incoming  slotRanges
	home, leader     string
	members, leaving []string
}

// parseGroups reads the reply to RAFT GROUPS. Group 0 is first.
func parseGroups(answer any, err error) ([]group, error) {
	list, _ := answer.([]any)
	if err == nil && len(list) == 0 {
		err = fmt.Errorf("RAFT GROUPS: %v", answer)
	}
	var groups []group
	for _, one := range list {
		number, _ := node.Field(one, "group").(int64)
		slots, errSlots := parseSlots(textField(one, "slots"))
		incoming, errIncoming := parseSlots(textField(one, "incoming"))
		err = errors.Join(err, errSlots, errIncoming)
		groups = append(groups, group{number: int(number), slots: slots, incoming: incoming, home: textField(one, "home"),
			leader: textField(one, "leader"), members: textsField(one, "members"), leaving: textsField(one, "leaving")})
	}
	return groups, err
}

func textField(answer any, name string) string {
	text, _ := node.Field(answer, name).(string)
	return text
}

// textsField returns the elements of a field that is an array, sorted.
func textsField(answer any, name string) (texts []string) {
	list, _ := node.Field(answer, name).([]any)
	for _, element := range list {
		texts = append(texts, fmt.Sprint(element))
	}
	slices.Sort(texts)
	return texts
}

// groupCopy is a member's copy of a group, by the group's own state.
type groupCopy struct {
	node    string // the member's ID
	voters  []string
	owned   slotRanges
	moving  string         // what the copy has of an attempt that has not ended; empty for nothing
	digests map[int]string // of the slots that have keys, whether they are owned or not
}

// readCopy asks a node for its copy of a group. The copy has everything that was acknowledged before.
func readCopy(n *node.Node, number int, withDigests bool) (groupCopy, error) {
	words := []string{"DEBUG", "GROUP", strconv.Itoa(number)}
	if withDigests {
		words = append(words, "DIGESTS")
	}
	answer, err := n.Ask(waitTimeout, words...)
	if err != nil {
		return groupCopy{}, fmt.Errorf("group %d on %s: %w", number, n.ID, err)
	}
	c := groupCopy{node: n.ID, voters: textsField(answer, "voters"), digests: map[int]string{}}
	stage, arriving, leftover := textField(answer, "stage"), textField(answer, "arriving"), textField(answer, "leftover")
	if stage != "none" || arriving != "" || leftover != "" {
		c.moving = fmt.Sprintf("stage %s, arriving slots %.100q, leftover slots %.100q", stage, arriving, leftover)
	}
	fields, _ := node.Field(answer, "digests").([]any)
	for pair := range slices.Chunk(fields, 2) {
		slot, _ := strconv.Atoi(fmt.Sprint(pair[0]))
		c.digests[slot] = fmt.Sprint(pair[len(pair)-1])
	}
	c.owned, err = parseSlots(textField(answer, "owned"))
	return c, err
}

// named returns the node that announces an address to clients, nil if there is none.
func (c *cluster) named(addr string) *node.Node { return c.announced[addr] }

// groups returns the groups in the map of the leader of group 0.
func (c *cluster) groups() ([]group, error) {
	leads := c.leader()
	if leads == nil {
		return nil, errors.New("nobody leads")
	}
	return parseGroups(leads.Ask(time.Second, "RAFT", "GROUPS"))
}

// copies returns the groups, and for each the copies of all its members. It returns an error unless the groups are complete: each member
// has caught up and votes, and no node is leaving.
func (c *cluster) copies(withDigests bool) ([]group, [][]groupCopy, error) {
	groups, err := c.groups()
	if err != nil {
		return nil, nil, err
	}
	copies := make([][]groupCopy, len(groups))
	for at, g := range groups {
		if g.number == 0 && len(g.members) != len(c.nodes) || g.number > 0 && len(g.members) != groupSize || len(g.leaving) > 0 {
			return nil, nil, fmt.Errorf("group %d has the members %v, and %v are leaving", g.number, g.members, g.leaving)
		}
		for _, addr := range g.members {
			n := c.named(addr)
			if n == nil {
				return nil, nil, fmt.Errorf("group %d has the member %s, which is not a node", g.number, addr)
			}
			one, err := readCopy(n, g.number, withDigests)
			if err != nil {
				return nil, nil, err
			}
			if len(one.voters) < min(len(g.members), mostVoters) || g.number > 0 && !slices.Equal(one.voters, g.members) {
				return nil, nil, fmt.Errorf("group %d has the members %v, and on %s the voters %v", g.number, g.members, n.ID, one.voters)
			}
			copies[at] = append(copies[at], one)
		}
	}
	return groups, copies, nil
}

const (
	groupSize  = 3 // members of a data group
	mostVoters = 5 // of group 0 in a spread cluster
)

// settleTimeout is how long the groups of a cluster may take to become complete, or to finish their moves.
const settleTimeout = 3 * waitTimeout

// awaitComplete waits until each node has a home group, and the groups are complete. Then any one node may lose its data.
func (c *cluster) awaitComplete() error {
	return awaitFor(settleTimeout, 50*time.Millisecond, "the groups do not become complete", func() error {
		groups, _, err := c.copies(false)
		if err != nil {
			return err
		}
		return c.checkHomes(groups)
	})
}

func (c *cluster) checkHomes(groups []group) error {
	for _, n := range c.nodes {
		if !slices.ContainsFunc(groups, func(g group) bool { return c.named(g.home) == n }) {
			return fmt.Errorf("%s has no home group", n.ID)
		}
	}
	return nil
}

// settle waits until the groups are complete and all moves have ended. It undrains the nodes that are drained.
func (c *cluster) settle() error {
	return awaitFor(settleTimeout, 50*time.Millisecond, "the moves do not end", c.unsettled)
}

// unsettled returns what settle waits for, or nil.
func (c *cluster) unsettled() error {
	before, err := c.plan()
	if err != nil {
		return err
	}
	groups, copies, err := c.copies(false)
	if err == nil && textField(before, "mode") != "single" {
		err = c.checkHomes(groups)
	}
	if err != nil {
		return err
	}
	for at, g := range groups {
		for _, one := range copies[at] {
			if one.moving != "" {
				return fmt.Errorf("group %d on %s: %s", g.number, one.node, one.moving)
			}
		}
	}
	after, err := c.plan()
	if err == nil && node.Field(after, "epoch") != node.Field(before, "epoch") {
		err = errors.New("the map keeps changing")
	}
	return err
}

// plan returns the reply to RAFT MOVES, or an error if the map has plans.
func (c *cluster) plan() (any, error) {
	leads := c.leader()
	if leads == nil {
		return nil, errors.New("nobody leads")
	}
	answer, err := leads.Ask(waitTimeout, "RAFT", "MOVES")
	if err != nil {
		return nil, err
	}
	draining, mode := textsField(answer, "draining"), textField(answer, "mode")
	if len(draining) > 0 && mode == "spread" {
		_, err := leads.Ask(waitTimeout, "RAFT", "UNDRAIN", draining[0])
		return nil, errors.Join(err, errors.New(draining[0]+" is draining"))
	}
	if mode == "gathering" || node.Field(answer, "balancing") != int64(0) || len(textsField(answer, "moves")) > 0 {
		return nil, fmt.Errorf("RAFT MOVES: %.1000s", fmt.Sprint(answer))
	}
	return answer, nil
}
