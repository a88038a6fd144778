package metrics

import (
	"slices"
	"strings"
)

// This file contains the metrics about availability zones. Only the leader exports them, because only it knows which members are down.

func zoneMetrics() []metric {
	return []metric{
		perZone("zone_nodes", "Members of the cluster that are in an availability zone.",
			func(l *layout, zone string) float64 { return float64(l.sizes[zone]) }),
		perZone("zone_loss_survivable",
			"1 if group 0 and every group with slots would keep a majority of voters that are up, if the zone failed now. "+
				"Voters without a zone don't count, but voters that lag do.",
			func(l *layout, zone string) float64 { return oneIf(l.survives(zone)) }),
	}
}

// perZone declares a gauge with a value for each zone.
func perZone(name, help string, value func(l *layout, zone string) float64) metric {
	return metric{gauge, name, help, []string{"zone"}, func(s *sample, out series) {
		l := s.layout()
		for zone := range l.sizes {
			out.add(value(l, zone), zone)
		}
	}}
}

// A layout says where the members and the voters are. Nodes are named by their IDs.
type layout struct {
	zones    map[string]string // by node
	machines map[string]string // by node
	up       map[string]bool   // by node; it has an element for each member
	sizes    map[string]int    // the number of members, by zone
	voters   [][]string        // of each group on which clients depend
}

func (s *sample) layout() *layout {
	l := &layout{zones: map[string]string{}, machines: map[string]string{}, up: map[string]bool{s.raft.NodeID: true},
		sizes: map[string]int{}}
	rootVoters := []string{s.raft.NodeID}
	for _, p := range s.raft.Peers {
		l.up[p.ID] = !p.Down
		if p.Voter {
			rootVoters = append(rootVoters, p.ID)
		}
	}
	for _, n := range s.machine.Nodes {
		_, isMember := l.up[n.ID]
		if machine := machineLabel(n.Machine, n.Addr); isMember && machine != "" {
			l.machines[n.ID] = machine
		}
		if isMember && n.Zone != "" {
			zone := strings.ToValidUTF8(n.Zone, "?") // Prometheus rejects other labels
			l.zones[n.ID] = zone
			l.sizes[zone]++
		}
	}
	l.voters = [][]string{rootVoters}
	if s.isSpread() {
		for _, g := range s.Spread.Map.Groups[1:] {
			if !g.Slots.IsEmpty() {
				l.voters = append(l.voters, g.Status.Voters)
			}
		}
	}
	return l
}

// survives reports whether each group has a majority of voters that are up and in other zones. A voter without a zone does not count,
// because it may fail with any zone. A voter that lags does count, because this node does not know the lags in the data groups.
func (l *layout) survives(zone string) bool {
	return !slices.ContainsFunc(l.voters, func(voters []string) bool {
		remaining := 0
		for _, id := range voters {
			if l.up[id] && l.zones[id] != "" && l.zones[id] != zone {
				remaining++
			}
		}
		return 2*remaining <= len(voters)
	})
}
