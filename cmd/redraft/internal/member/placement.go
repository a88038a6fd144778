package member

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// quietTime is how long the cluster map must stay the same before its work counts as done. The planner takes one step at a time, so the
// groups look finished for a moment between two steps.
const quietTime = 1500 * time.Millisecond

// placed returns a goal that is reached when no slots or copies of groups are left to move. It ignores nodes that are down but
// are not being replaced.
func placed() goal {
	var quiet stopwatch
	var epoch int64
	return func(c *overview.Cluster) error {
		if c.Mode == overview.Single {
			return nil
		}
		err := unplaced(c)
		lasted := quiet.while(err == nil && c.Epoch == epoch)
		epoch = c.Epoch
		if err == nil && lasted < quietTime {
			return waiting("checking that nothing else is to move")
		}
		return err
	}
}

// unplaced returns a waiting error that describes the unfinished work on the groups, or nil.
func unplaced(c *overview.Cluster) error {
	var parts []string
	for _, w := range c.Work {
		if w.Kind == overview.Moves || w.Kind == overview.Placement || w.Kind == overview.Drain {
			parts = append(parts, w.Describe())
		}
	}
	if len(parts) > 0 {
		const maxShown = 3
		if len(parts) > maxShown {
			parts = append(parts[:maxShown], fmt.Sprintf("and %d more", len(parts)-maxShown))
		}
		return waiting(strings.Join(parts, " | "))
	}
	for _, g := range dataGroups(c) {
		if err := incomplete(c, g); err != nil {
			return err
		}
	}
	return nil
}

// incomplete returns a waiting error if a data group lacks its leader, its home or a copy.
func incomplete(c *overview.Cluster, g overview.Group) error {
	for _, m := range g.Members {
		n := c.Node(m.ID)
		switch {
		case n == nil:
			return waitFor("group %d to replace a member that was removed", g.Number)
		case n.Up && (!m.Voter || !m.CaughtUp):
			return waitFor("%s to copy group %d", n.Name(), g.Number)
		}
	}
	switch {
	case g.Leader == "":
		return waitFor("group %d to elect a leader", g.Number)
	case c.Node(g.Home) == nil:
		return waitFor("other nodes to take the %d slots of group %d", g.SlotCount, g.Number)
	case !g.Settled:
		return waitFor("group %d to get its members and slots", g.Number)
	}
	return nil
}

// waitReason returns an error that says what a subcommand is waiting for: the unfinished placement work if there is any, and otherwise
// the given message.
func waitReason(c *overview.Cluster, format string, args ...any) error {
	if err := unplaced(c); err != nil {
		return err
	}
	return waitFor(format, args...)
}

// dataGroups returns the groups other than group 0, except abandoned groups.
func dataGroups(c *overview.Cluster) []overview.Group {
	return filter(c.Groups, func(g overview.Group) bool { return g.Number != 0 && !g.Abandoned })
}

// groupsOf returns the data groups of which a node has a copy.
func groupsOf(c *overview.Cluster, id string) []overview.Group {
	return filter(dataGroups(c), func(g overview.Group) bool {
		return slices.ContainsFunc(g.Members, func(m overview.Member) bool { return m.ID == id })
	})
}

// takesGroups reports whether a node is meant to have copies of data groups.
func takesGroups(n overview.Node) bool { return n.Role != overview.Replica && !n.Draining }

// hasCaughtUp reports whether a node has caught up in group 0.
func hasCaughtUp(c *overview.Cluster, id string) bool {
	return slices.ContainsFunc(c.Groups[0].Members, func(m overview.Member) bool { return m.ID == id && m.CaughtUp })
}

// catchingUp returns the waiting error for a node that is behind or not ready.
func catchingUp(c *overview.Cluster, n *overview.Node) error {
	state := n.Health
	if i := slices.IndexFunc(c.Work, func(w overview.Work) bool { return w.Node == n.ID }); i >= 0 {
		state = c.Work[i].Describe()
	}
	return waitFor("%s to catch up: %s", n.Name(), state)
}
