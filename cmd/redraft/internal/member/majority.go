package member

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/server/placement"
)

// This file rejects work that would leave a group without a majority, before anything is changed. The leaders check each
// individual change again.

// aboutLostMajority is the advice for a group without a majority, whose members no subcommand of this package can change.
const aboutLostMajority = "Start the voters that are down. If they are lost for good, see docs/recovery.md"

// checkVotersWithout returns an error unless group 0 keeps a majority once the given nodes are no longer voters.
func checkVotersWithout(c *overview.Cluster, ids ...string) error {
	voters := filter(c.Groups[0].Members, func(m overview.Member) bool { return m.Voter && !slices.Contains(ids, m.ID) })
	if len(voters) == 0 {
		return errors.New("refused: the cluster would have no voter left; add another node first")
	}
	return checkMajority(c, "the cluster would have", voters)
}

// checkDataGroups returns a refusal if one of the groups has slots but no majority. Such a group could neither give its slots away nor
// replace a member.
func checkDataGroups(c *overview.Cluster, groups []overview.Group) error {
	for _, g := range groups {
		voters := filter(g.Members, func(m overview.Member) bool { return m.Voter })
		if err := checkMajority(c, fmt.Sprintf("group %d has", g.Number), voters); err != nil && g.SlotCount > 0 {
			return fmt.Errorf("%w. %s", err, aboutLostMajority)
		}
	}
	return nil
}

// checkHostsWithout returns an error unless enough nodes are up to host the data groups once the given nodes have left those groups.
func checkHostsWithout(c *overview.Cluster, ids ...string) error {
	var hosts []overview.Member
	up := 0
	for _, n := range c.Nodes {
		if takesGroups(n) && !slices.Contains(ids, n.ID) {
			hosts = append(hosts, overview.Member{ID: n.ID, Up: n.Up})
			if n.Up {
				up++
			}
		}
	}
	switch {
	case len(hosts) == 0:
		return errors.New("refused: no other node could take the slots; add a node, or run `redraft gather`")
	case up > placement.GroupSize/2:
		return nil
	}
	return checkMajority(c, "the data groups would have", hosts)
}

// checkLeave returns an error unless the given nodes can leave their data groups.
func checkLeave(c *overview.Cluster, ids ...string) error {
	for _, id := range ids {
		if err := checkDataGroups(c, groupsOf(c, id)); err != nil {
			return err
		}
	}
	if c.Mode != overview.Spread {
		return nil
	}
	return checkHostsWithout(c, ids...)
}

func checkMajority(c *overview.Cluster, subject string, voters []overview.Member) error {
	var down []string
	for _, m := range voters {
		if !m.Up {
			down = append(down, c.Name(m.ID))
		}
	}
	if 2*len(down) < len(voters) {
		return nil
	}
	return refusal(fmt.Sprintf("%s no majority, with %d of %d voters up. Not answering: %s", subject, len(voters)-len(down), len(voters),
		strings.Join(down, ", ")))
}
