package overview

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// zonesNeeded is the lowest number of zones in which a cluster can survive the loss of each.
const zonesNeeded = 3

// zonesOf returns the value for c.Zones. c.Nodes and c.Groups must be set.
func zonesOf(c *Cluster) (zones []Zone) {
	names := map[string]bool{}
	for _, n := range c.Nodes {
		if n.Zone != "" {
			names[n.Zone] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		// A voter without a zone may fail with any zone.
		stops := c.stoppedWithout(name, func(m Member) bool { return m.CaughtUp && c.Node(m.ID).Zone != "" })
		zones = append(zones, Zone{Name: name, Survivable: len(stops) == 0, Stops: stops,
			Nodes:   count(c.Nodes, func(n Node) bool { return n.Zone == name }),
			NodesUp: count(c.Nodes, func(n Node) bool { return n.Zone == name && n.Up })})
	}
	return zones
}

// stoppedWithout returns the numbers of the needed groups that have no majority outside a zone. Only voters for which counts returns true
// are part of a majority.
func (c *Cluster) stoppedWithout(zone string, counts func(Member) bool) []int {
	remains := func(m Member) bool {
		n := c.Node(m.ID)
		return m.Voter && n != nil && n.Zone != zone && counts(m)
	}
	numbers := []int{}
	for _, g := range c.Groups {
		if g.isNeeded() && count(g.Members, remains) < g.majority() {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// Outlook says in a few words whether the cluster would survive the loss of a zone.
func (c *Cluster) Outlook(z Zone) string {
	certainStops := c.stoppedWithout(z.Name, func(m Member) bool { return m.CaughtUp })
	switch {
	case z.Survivable:
		return "yes"
	case len(certainStops) == 0:
		return "unknown: some voters have no zone"
	case c.Mode == Single:
		return "no"
	}
	var numbers []string
	for _, number := range certainStops {
		numbers = append(numbers, strconv.Itoa(number))
	}
	return "no: " + enumerate("group", numbers) + " would stop"
}

// enumerate returns a list with its noun, such as "group 1" or "groups 1, 2".
func enumerate(noun string, names []string) string {
	if len(names) != 1 {
		noun += "s"
	}
	return noun + " " + strings.Join(names, ", ")
}

// criticalZones returns the names of the zones that the cluster cannot do without, even if all other nodes are up.
func (c *Cluster) criticalZones() (names []string) {
	for _, z := range c.Zones {
		if len(c.stoppedWithout(z.Name, func(Member) bool { return true })) > 0 {
			names = append(names, z.Name)
		}
	}
	return names
}

// votersWithoutZone returns the names of the nodes that vote in some group, and have no zone.
func (c *Cluster) votersWithoutZone() (names []string) {
	for _, n := range c.Nodes {
		votesIn := func(g Group) bool {
			return slices.ContainsFunc(g.Members, func(m Member) bool { return m.ID == n.ID && m.Voter })
		}
		if n.Zone == "" && slices.ContainsFunc(c.Groups, votesIn) {
			names = append(names, n.Name())
		}
	}
	return names
}

// ZoneVerdict returns sentences that say whether the members are placed so that the cluster can survive the loss of any zone, and otherwise
// what to do. It does not consider which nodes are down. It returns "" if no node has a zone.
func (c *Cluster) ZoneVerdict() string {
	critical := c.criticalZones()
	switch {
	case len(c.Zones) == 0:
		return ""
	case len(critical) > 0:
		return fmt.Sprintf("The cluster would not survive the loss of zone %s. %s", strings.Join(critical, " or "), c.zoneAdvice())
	case len(c.votersWithoutZone()) > 0:
		return "The cluster may not survive the loss of a zone. " + c.zoneAdvice()
	}
	return "Its members are placed to survive the loss of any zone."
}

// zoneAdvice says how to place the members so that the cluster survives the loss of any zone.
func (c *Cluster) zoneAdvice() string {
	usable := map[string]bool{}
	for _, n := range c.Nodes {
		if n.Zone != "" && n.Role != Replica && !n.Draining {
			usable[n.Zone] = true
		}
	}
	switch {
	case len(c.votersWithoutZone()) > 0:
		return c.missingZoneAdvice()
	case len(usable) < zonesNeeded:
		return fmt.Sprintf("Surviving the loss of any zone takes three zones, and the cluster has only %d. "+
			"Add nodes with another availability-zone.", len(usable))
	case c.Mode == Single:
		return "No zone may have half or more of the voters. Add voters in other zones, or run `redraft member demote`."
	case slices.ContainsFunc(c.Work, func(w Work) bool { return w.Kind == Placement }):
		return "The groups are still changing."
	}
	return "Start any nodes that are down, and run `redraft spread`. It does not move members that CLUSTER REPLICATE has assigned."
}

// missingZoneAdvice names the voters that have no zone, and says what to do.
func (c *Cluster) missingZoneAdvice() string {
	text := "No zone is set for " + enumerate("node", c.votersWithoutZone()) + ". Set availability-zone on every node."
	if c.Mode == Spread {
		text += " Until then, the cluster does not place its members by zone."
	}
	return text
}

// checkZones warns if the members are placed so that the loss of one zone stops the cluster, or if only some voters have a zone. A single
// zone is assumed to be intentional.
func checkZones(j *judgement) {
	if len(j.Zones) > 1 && len(j.criticalZones()) > 0 {
		j.warn("zone-loss", "", j.ZoneVerdict())
	}
	if len(j.Zones) > 0 && len(j.votersWithoutZone()) > 0 {
		j.warn("no-zone", "", j.missingZoneAdvice())
	}
}

// checkPreference warns if preferred-leaders has no effect, which usually means that a name is misspelled.
func checkPreference(j *judgement) {
	hasEffect := slices.ContainsFunc(j.Nodes, func(n Node) bool { return n.Preferred && n.Role != Replica && !n.Draining })
	if len(j.PreferredLeaders) > 0 && !hasEffect {
		j.warn("no-preferred-leader", "", fmt.Sprintf("preferred-leaders is %q, which names no node that can lead. "+
			"Set it to zones, machine names, client addresses or node IDs.", strings.Join(j.PreferredLeaders, " ")))
	}
}
